/**
 * The folder `dataDir/cluster` of a machine that runs its own log server: the list of machines, the
 * cluster's authority, the machine's certificate, and the log server's configuration and data.
 */
import { execFile } from 'node:child_process';
import { generateKeyPairSync, hash, X509Certificate } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { isIP } from 'node:net';
import { join, resolve } from 'node:path';
import { promisify } from 'node:util';
import type { NatsOptions } from '@godwit/cluster-nats';
import { NodeDisk } from '@godwit/storage-local';
import { SUPERBLOCK } from '@godwit/storage-local/replicated';
import { type ClusterConfig, parseAddress } from '../../config/cluster-config.ts';
import { homeFolderPattern, identityName, mapName } from '../../data/home-folders.ts';
import { ClusterRefusal } from '../membership/node-context.ts';
import { addressOf, addressText, layoutOf, type Members, membersFormat, Port } from './members.ts';

const authorityDays = 36_500;
const certificateDays = 90;
/** A certificate is renewed when it has less than this left. */
const renewalMs = 60 * 24 * 3600 * 1000;
const membersName = 'members.json';
const leftName = 'left';

/** The PEM texts of the cluster's authority. Every machine has both, and signs for itself. */
export interface Authority {
  readonly cert: string;
  readonly key: string;
}

export class MachineFolder {
  readonly dataDir: string;
  /** The paths of the PEM files. */
  readonly tls: Readonly<Record<'ca' | 'cert' | 'key', string>>;

  constructor(dataDir: string) {
    this.dataDir = resolve(dataDir);
    this.tls = { ca: this.path('ca.pem'), cert: this.path('node.pem'), key: this.path('node.key') };
  }

  /** Whether `init` or `join` has finished here, and the machine has not left since. */
  get isMember(): boolean {
    return existsSync(this.path(membersName));
  }

  /** Whether the machine has left a cluster, and has not joined one since. */
  get hasLeft(): boolean {
    return existsSync(this.path(leftName));
  }

  get pem(): Record<'ca' | 'cert' | 'key', string> {
    return { ca: this.#read('ca.pem'), cert: this.#read('node.pem'), key: this.#read('node.key') };
  }

  get authority(): Authority {
    return { cert: this.#read('ca.pem'), key: this.#read('ca.key') };
  }

  /** The password of the log servers' system account. It is the same on all machines. */
  get systemPassword(): string {
    return hash('sha256', `system account ${this.authority.key}`);
  }

  path(name: string): string {
    return join(this.dataDir, 'cluster', name);
  }

  /** @returns the last list that the machine has seen, and the name of its own log server */
  readMembers(): { readonly members: Members; readonly server: string } {
    if (!this.isMember) {
      throw new ClusterRefusal(
        `${this.dataDir} is not part of a cluster; run "godwit cluster init" or "godwit cluster ` +
          'join", or name your own log servers in cluster.servers',
      );
    }
    const text = this.#read(membersName);
    try {
      const saved = JSON.parse(text);
      checkFormat(saved.members);
      return saved;
    } catch (error) {
      throw new ClusterRefusal(`cannot use ${this.path(membersName)}: ${(error as Error).message}`);
    }
  }

  saveMembers(members: Members, server: string): Promise<void> {
    return this.write(membersName, `${JSON.stringify({ server, members }, null, 2)}\n`);
  }

  /** Completes a `[cluster]` without `servers` from this folder. Returns any other unchanged. */
  complete(cluster: ClusterConfig): ClusterConfig & Pick<NatsOptions, 'layout'> {
    if (cluster.servers.length > 0) return cluster;
    const monitor = { ...addressOf(cluster.link, Port.monitor), host: '127.0.0.1' };
    const layout = layoutOf(this.readMembers().members);
    const servers = layout.servers.map(({ url }) => url);
    return {
      ...cluster,
      ...this.tls,
      layout,
      servers,
      monitors: [`http://${addressText(monitor)}`],
    };
  }

  /** Empties the folder, and stores an authority: the given one, or else a new one. */
  async begin(cluster: string, authority?: Authority): Promise<void> {
    await rm(this.path(''), { recursive: true, force: true });
    await mkdir(this.path(''), { recursive: true, mode: 0o700 });
    await this.write('node.key', newKey());
    await this.write('ca.key', authority?.key ?? newKey());
    const subject = ['-subj', `/CN=${cluster}/O=Godwit cluster`];
    const own = ['-key', this.path('ca.key'), '-days', `${authorityDays}`, ...subject];
    await this.write('ca.pem', authority?.cert ?? (await issue(own, 'keyUsage=keyCertSign')));
  }

  /** Issues the machine's certificate if it has none that lasts. @returns whether it did */
  async renew(
    { node, link }: Pick<ClusterConfig, 'node' | 'link'>,
    nowMs: number,
  ): Promise<boolean> {
    if (existsSync(this.tls.cert)) {
      const { validFromDate, validToDate } = new X509Certificate(this.#read('node.pem'));
      if (+validFromDate <= nowMs && nowMs < +validToDate - renewalMs) return false;
    }
    const { host } = parseAddress(link)!;
    const signer = ['-CA', this.tls.ca, '-CAkey', this.path('ca.key')];
    const cert = await issue(
      ['-key', this.tls.key, ...signer, '-days', `${certificateDays}`, '-subj', `/CN=${node}`],
      'basicConstraints=critical,CA:FALSE',
      `subjectAltName=DNS:${node},${isIP(host) ? 'IP' : 'DNS'}:${host}`,
    );
    await this.write('node.pem', cert);
    return true;
  }

  /** Replaces a file atomically and durably. Only its owner can read it. */
  async write(name: string, text: string): Promise<void> {
    await writeFile(this.path(`${name}.new`), text, { mode: 0o600, flush: true });
    await rename(this.path(`${name}.new`), this.path(name));
    await (await NodeDisk.open(this.path(''))).syncDirectory();
  }

  /** @throws EngineError `locked` while a broker uses the data directory */
  async checkUnused(): Promise<void> {
    (await (await NodeDisk.open(this.dataDir)).lock())();
  }

  /** Moves a single broker's files out of a node's way. @returns their folder; null without any */
  async setDataAside(nowMs: number): Promise<string | null> {
    if (!existsSync(join(this.dataDir, SUPERBLOCK))) return null;
    const unlock = await (await NodeDisk.open(this.dataDir)).lock();
    try {
      const isTaken = existsSync(join(this.dataDir, 'before-cluster', SUPERBLOCK));
      const target = join(this.dataDir, isTaken ? `before-cluster-${nowMs}` : 'before-cluster');
      await mkdir(target, { recursive: true, mode: 0o700 });
      const isData = (name: string): boolean =>
        /-\d{8}\.log$/.test(name) ||
        homeFolderPattern.test(name) ||
        [mapName, identityName].includes(name);
      // The superblock goes last, so that an interrupted move is finished the next time.
      for (const name of [...(await readdir(this.dataDir)).filter(isData), SUPERBLOCK]) {
        await rename(join(this.dataDir, name), join(target, name));
      }
      await (await NodeDisk.open(target)).syncDirectory();
      await (await NodeDisk.open(this.dataDir)).syncDirectory();
      return target;
    } finally {
      unlock();
    }
  }

  /** After the machine has left: deletes the keys, the logs and the node's copies. */
  async erase(): Promise<void> {
    const copies = (await readdir(this.dataDir)).filter(name =>
      /^copy(-of-home-\d+)?(\.new|\.old)?$/.test(name),
    );
    await this.write(leftName, '');
    const own = (await readdir(this.path(''))).filter(
      name => ![leftName, membersName].includes(name),
    );
    const paths = [
      ...copies.map(name => join(this.dataDir, name)),
      ...own.map(name => this.path(name)),
    ];
    for (const path of [this.path(membersName), ...paths])
      await rm(path, { recursive: true, force: true });
  }

  #read(name: string): string {
    return readFileSync(this.path(name), 'utf8');
  }
}

/** @throws Error for a list that a later version has written */
export function checkFormat({ format }: Members): void {
  if (format === membersFormat) return;
  throw new Error(`the list of machines has format ${format}, this program knows ${membersFormat}`);
}

function newKey(): string {
  const { privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  return privateKey.export({ type: 'pkcs8', format: 'pem' }) as string;
}

async function issue(args: readonly string[], ...extensions: string[]): Promise<string> {
  const all = ['req', '-x509', ...args, ...extensions.flatMap(one => ['-addext', one])];
  try {
    return (await promisify(execFile)('openssl', all, { timeout: 60_000 })).stdout;
  } catch (cause) {
    const { code, stderr } = cause as { code?: unknown; stderr?: string };
    const why = code === 'ENOENT' ? 'it is not installed' : stderr?.trim();
    throw new Error(`a cluster needs OpenSSL 3 to issue its certificates, but ${why}`, { cause });
  }
}
