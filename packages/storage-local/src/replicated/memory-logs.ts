/** Log servers in memory, for tests and simulations. Each node reaches them over its own path. */
import { EngineError } from '@godwit/storage';
import {
  type ClusterLog,
  type ClusterLogs,
  firstHomeKey,
  type HomeLogs,
  type NodeInbox,
} from './cluster-logs.ts';
import { type LogRecord, replacedError } from './replicated-log.ts';

const BATCH_RECORDS = 16;

/** The faults between one node and the log servers. */
export interface LogPath {
  /** Awaited before and after each call takes effect. It may delay, reject or never settle. */
  travel?(): Promise<void>;
  /** How many of the newest records a read misses. */
  lag?(): number;
}

export class MemoryLogs {
  readonly #recordBytesMax: number;
  readonly #records = new Map<string, LogRecord[]>();
  /** The connected nodes. */
  readonly #nodes = new Set<{ readonly path: LogPath; readonly inbox: NodeInbox }>();

  constructor(recordBytesMax = 2048) {
    this.#recordBytesMax = recordBytesMax;
  }

  connect(path: LogPath = {}, inbox: NodeInbox = {}): ClusterLogs {
    const self = { path, inbox };
    const nodes = this.#nodes.add(self);
    return {
      ...this.#homeLogs(firstHomeKey, path),
      shares: this.#log('shares', path),
      servers: ['one', 'two', 'three'].map(name => ({
        url: `memory://${name}`,
        name,
        id: name,
        version: '',
        error: null,
        isSlow: false,
        hasJetStream: true,
        payloadBytesMax: this.#recordBytesMax,
      })),
      faults: [],
      ofHome: key => this.#homeLogs(key, path),
      removeUnusedHomes: async keysInUse => {
        const keys = this.homeKeys;
        const kept = [firstHomeKey, ...(await keysInUse())];
        for (const name of this.#records.keys()) {
          const key = name.split('/')[0];
          if (keys.includes(key) && !kept.includes(key)) this.#records.delete(name);
        }
      },
      announce: text => {
        for (const to of nodes)
          carry(path, to.path).then(
            () => to.inbox.onAnnouncement?.(text),
            () => {},
          );
      },
      ask: async (node, text) => {
        const to = nodes.values().find(other => other.inbox.responder?.node === node);
        if (to === undefined) throw new EngineError('io', `node ${node} does not answer`);
        await carry(path, to.path);
        return to.inbox.responder!.answer(text);
      },
      close: async () => void nodes.delete(self),
    };
  }

  /** The keys of the homes that have logs. */
  get homeKeys(): string[] {
    return [...this.#records.keys()].flatMap(name => /^(.*)\/home$/.exec(name)?.[1] ?? []);
  }

  #homeLogs(key: string, path: LogPath): HomeLogs {
    return {
      home: this.#log(`${key}/home`, path),
      of: prefix => this.#log(`${key}/files ${prefix}`, path),
      placeLeaders: async () => ({ leaders: ['one'], behind: [] }),
    };
  }

  #log(name: string, { travel, lag }: LogPath): ClusterLog {
    const records = this.#records.get(name) ?? [];
    this.#records.set(name, records);
    const visible = (): LogRecord[] =>
      records.slice(0, Math.max(1, records.length - (lag?.() ?? 0)));
    const call = async <T>(run: () => T): Promise<T> => {
      await travel?.();
      const result = run();
      await travel?.();
      return result;
    };
    const append = (bytes: Uint8Array, after: number): void => {
      if (bytes.length > this.#recordBytesMax)
        throw new EngineError('io', 'the record is too long');
      if (after !== (records.at(-1)?.number ?? 0)) throw replacedError();
      if (name.endsWith('/home')) records.length = 0;
      records.push({ number: after + 1, bytes: new Uint8Array(bytes) });
    };
    return {
      recordBytesMax: this.#recordBytesMax,
      create: () => call(() => {}),
      append: (bytes, after) => call(() => append(bytes, after)),
      read: from =>
        call(() =>
          visible()
            .filter(({ number }) => number >= from)
            .slice(0, BATCH_RECORDS),
        ),
      last: () => call(() => visible().at(-1) ?? null),
      isWritable: () => call(() => true).catch(() => false),
      trim: number => call(() => void records.splice(0, number - records[0].number)),
    };
  }
}

async function carry(from: LogPath, to: LogPath): Promise<void> {
  await from.travel?.();
  await to.travel?.();
}
