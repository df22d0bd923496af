/** Reads a TLS listener's files, at startup and on reload. */
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createSecureContext } from 'node:tls';
import { decodeText, trimPem, whyUnreadable } from '@godwit/runtime/text-file';
import type { TlsCertificate, TlsCredentials } from '@godwit/transport/node';
import type { CertificateConfig, ListenerConfig } from '../config.ts';

/** Largest file read into memory; above the longest CRL of a public authority. */
const fileBytesMax = 64 * 1024 * 1024;

/** A file, or a list of names, cannot be used. */
export class FileError extends Error {
  /** Path of the configuration's key: `cluster.ca`, or below a listener `cert`, `crl.0`. */
  readonly key: string;
  /** The file and its fault, worded to follow the key's name. */
  readonly fault: string;

  constructor(key: string, fault: string, options?: ErrorOptions) {
    super(`${key} ${fault}`, options);
    this.name = 'FileError';
    this.key = key;
    this.fault = fault;
  }
}

/**
 * @param listener must have `cert` and `key`
 * @throws FileError for the first unreadable, invalid or mismatched file, and for ciphers and
 * curves that OpenSSL does not know
 */
export function credentialsOf(listener: ListenerConfig): TlsCredentials {
  const { cert = '', key = '', ocspResponse, moreCertificates = [], ca, caFolder, crl } = listener;
  const authorities = (): string =>
    [
      ...(ca === undefined ? [] : [certificateText(ca, 'ca')]),
      ...(caFolder === undefined ? [] : certificatesIn(caFolder)),
    ].join('\n');
  checkNames(listener);
  return {
    certificates: [
      certificateOf({ cert, key, ocspResponse }, ''),
      ...moreCertificates.map((pair, at) => certificateOf(pair, `moreCertificates.${at}.`)),
    ],
    ...((ca ?? caFolder) !== undefined && { ca: authorities() }),
    ...(crl !== undefined && { crl: crl.map((file, at) => listText(file, `crl.${at}`)) }),
  };
}

/** All files that {@link credentialsOf} reads. */
export function tlsFilesOf(listener: ListenerConfig): readonly string[] {
  const { cert, key, ocspResponse, moreCertificates = [], ca, crl = [] } = listener;
  const pairs = [{ cert, key, ocspResponse }, ...moreCertificates];
  const files = pairs.flatMap(pair => [pair.cert, pair.key, pair.ocspResponse]);
  return [...files, ca, listener.caFolder, ...crl].filter(file => file !== undefined);
}

/** OpenSSL looks up a folder's certificates by hashed names, so other files are not trusted. */
function certificatesIn(folder: string): string[] {
  const why = 'has no certificates with hashed names; run `openssl rehash` on it';
  let names: string[];
  try {
    names = readdirSync(folder).filter(name => /^[\da-f]{8}\.\d+$/.test(name));
  } catch (error) {
    throw unreadable('caFolder', folder, error);
  }
  if (names.length === 0) throw new FileError('caFolder', `is ${shown(folder)}, which ${why}`);
  return names.map(name => certificateText(join(folder, name), 'caFolder'));
}

function checkNames({ ciphers, curves }: ListenerConfig): void {
  const refused = (key: string, value = ''): void => {
    throw new FileError(key, `is ${shown(value)}, of which OpenSSL knows nothing`);
  };
  try {
    createSecureContext({ ciphers });
  } catch {
    refused('ciphers', ciphers);
  }
  try {
    createSecureContext({ ecdhCurve: curves });
  } catch {
    refused('curves', curves);
  }
}

function certificateOf(files: CertificateConfig, prefix: string): TlsCertificate {
  const cert = certificateText(files.cert, `${prefix}cert`);
  const key = textOf(files.key, `${prefix}key`);
  try {
    createSecureContext({ cert, key });
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const isForeign = code === 'ERR_OSSL_X509_KEY_VALUES_MISMATCH';
    const why = isForeign ? `is not the key of ${files.cert}` : 'is not an unencrypted PEM key';
    throw new FileError(`${prefix}key`, `is ${shown(files.key)}, which ${why}`);
  }
  if (files.ocspResponse === undefined) return { cert, key };
  return { cert, key, ocspResponse: responseOf(files.ocspResponse, `${prefix}ocspResponse`) };
}

/** Reads an OCSP response: a DER sequence whose first element is the status byte 0, successful. */
function responseOf(file: string, key: string): Buffer {
  const bytes = bytesOf(file, key);
  const isLong = bytes[1] > 0x80;
  const status = isLong ? 2 + (bytes[1] & 0x7f) : 2;
  const isSuccess = bytes.subarray(status, status + 3).equals(Buffer.from([0x0a, 1, 0]));
  if (bytes[0] === 0x30 && isSuccess) return bytes;
  throw new FileError(key, `is ${shown(file)}, which is not a successful OCSP response in DER`);
}

function listText(file: string, key: string): string {
  const text = textOf(file, key);
  try {
    createSecureContext({
      crl: text.match(/-----BEGIN X509 CRL-----[^-]*(?:-----END X509 CRL-----)?/g) ?? [text],
    });
    return text;
  } catch {
    throw new FileError(key, `is ${shown(file)}, which is not a PEM CRL`);
  }
}

function certificateText(file: string, key: string): string {
  const text = textOf(file, key);
  try {
    return new X509Certificate(text) && text;
  } catch {
    throw new FileError(key, `is ${shown(file)}, which is not a PEM certificate`);
  }
}

function textOf(file: string, key: string): string {
  return trimPem(decodeText(bytesOf(file, key)));
}

function bytesOf(file: string, key: string): Buffer {
  try {
    const bytes = readFileSync(file);
    if (bytes.length <= fileBytesMax) return bytes;
  } catch (error) {
    throw unreadable(key, file, error);
  }
  throw new FileError(key, `is ${shown(file)}, which has more than ${fileBytesMax} bytes`);
}

function unreadable(key: string, file: string, cause: unknown): FileError {
  return new FileError(key, `is ${shown(file)}, which ${whyUnreadable(cause)}`, { cause });
}

function shown(file: string): string {
  return JSON.stringify(file);
}
