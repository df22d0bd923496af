/** Makes self-signed certificates for test servers, and checks that a remote verifies them. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { type Address, openTarget, recordOf } from './test-remote.ts';

export interface Certificate {
  readonly certFile: string;
  readonly keyFile: string;
  readonly cert: string;
  readonly key: string;
}

/** Writes a self-signed certificate for the IP address `host`, and its key, into `folder`. */
export function makeCertificate(folder: string, host = '127.0.0.1'): Certificate {
  const [certFile, keyFile] = [join(folder, 'cert.pem'), join(folder, 'key.pem')];
  const request = 'req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256 -subj /CN=test';
  const more = ['-addext', `subjectAltName=IP:${host}`, '-out', certFile, '-keyout', keyFile];
  execFileSync('openssl', [...request.split(' '), ...more], { stdio: 'ignore' });
  return {
    certFile,
    keyFile,
    cert: readFileSync(certFile, 'utf8'),
    key: readFileSync(keyFile, 'utf8'),
  };
}

export async function assertVerifiesTls(
  address: Address,
  ca: string,
  place: string,
): Promise<void> {
  const write = async (tls: Address['tls']): Promise<unknown> => {
    await using target = await openTarget({ ...address, tls }, place);
    return await target.append(recordOf(place, 1));
  };
  await assert.rejects(write(undefined), { kind: 'failed', message: /self-signed certificate/ });
  assert.deepEqual(await write({ ca }), []);
}
