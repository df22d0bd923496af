/** Encrypts with age. The broker knows only the public key, so it cannot read its own backups. */

/** The value of `storage.backup.installation` that asks for no encryption. */
export const plain = 'plain';

/** The given recovery key is mistyped, or is that of other backups. */
export class WrongKeyError extends Error {}

const age = () => import('age-encryption');

/** Makes an X25519 key pair. A post-quantum public key would have 2,000 characters, and need age 1.3. */
export async function newRecoveryKey(): Promise<{ recoveryKey: string; publicKey: string }> {
  const { generateX25519Identity, identityToRecipient } = await age();
  const recoveryKey = await generateX25519Identity();
  return { recoveryKey, publicKey: await identityToRecipient(recoveryKey) };
}

/** @param publicKey with `plain`, the content stays as it is */
export async function encrypt(content: Buffer, publicKey: string): Promise<Buffer> {
  if (publicKey === plain) return content;
  const encrypter = new (await age()).Encrypter();
  try {
    encrypter.addRecipient(publicKey);
  } catch {
    throw new Error('storage.backup.installation is no valid age key; check it for a typing error');
  }
  return Buffer.from(await encrypter.encrypt(content));
}

/** The library's errors may quote the key, so none of them is passed on. */
export async function decrypt(content: Buffer, recoveryKey: string): Promise<Buffer> {
  const decrypter = new (await age()).Decrypter();
  try {
    decrypter.addIdentity(recoveryKey.replace(/\s/g, '').toUpperCase());
  } catch {
    throw new WrongKeyError(
      'the recovery key has a typing error; expected AGE-SECRET-KEY-1 and 58 more characters',
    );
  }
  try {
    return Buffer.from(await decrypter.decrypt(content));
  } catch {
    throw new WrongKeyError('the recovery key does not belong to this backup');
  }
}
