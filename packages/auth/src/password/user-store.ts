/**
 * Users that are managed while the broker runs, with their password hashes and groups. All are held
 * in memory and stored in a durable table.
 */

import { isDeepStrictEqual } from 'node:util';
import { Serializer } from '@godwit/runtime';
import type { Gate } from '../chain/gate.ts';
import { argon2Hash } from './argon2-hash.ts';
import { nameBytesMax, type User, userOf } from './user-file.ts';
import { decoyOf, decoysOf, type UserList } from './user-list.ts';

/** The public fields of a user. */
export interface UserInfo {
  readonly name: string;
  readonly groups: readonly string[];
}

/** Omitted fields stay unchanged. A new user needs `password` or `hash`. */
export interface UserChange {
  /** 1 to 65,535 bytes; stored as argon2id. */
  readonly password?: string | undefined;
  /** Instead of `password`: a hash as password files have it. */
  readonly hash?: string | undefined;
  /** Groups for access rules; at most 1,000. */
  readonly groups?: readonly string[] | undefined;
}

/** A key-value table, such as a storage engine's. */
export interface UserTable {
  /** Stores a value, or removes it with null. Resolves when the change is durable. */
  put(key: string, bytes: Uint8Array | null): Promise<void>;
  load(): AsyncIterable<{ readonly key: string; readonly bytes: Uint8Array }>;
}

/** A user's stored JSON record. */
interface UserRecord {
  readonly hash: string;
  readonly groups: readonly string[];
}

type RecordChange = readonly [name: string, record: UserRecord | null];

/** The stored records by user name, for keeping one store equal to another. */
interface UserRecords {
  keys(): Iterable<string>;
  read(name: string): UserRecord | null;
  /** Stores the records that differ, in one batch. Null removes a user. */
  write(changes: readonly RecordChange[]): Promise<void>;
  /** Calls `listener` after each `put` and `remove`. */
  watch(listener: (name: string) => void): void;
}

const usersMax = 1_000_000;
const groupsMax = 1000;
const groupLengthMax = 1024;

export class UserStore implements UserList {
  readonly name: string;
  readonly #gate: Gate;
  readonly #users: Map<string, User>;
  #table: UserTable | null;
  #decoys: readonly User[];
  /** Changes run one at a time, so none builds on stale data. */
  readonly #changes = new Serializer();
  #onChange: (username: string) => void;
  readonly #watchers: ((name: string) => void)[] = [];

  readonly records: UserRecords = {
    keys: () => this.#users.keys(),
    read: name => {
      const user = this.find(name);
      return user === undefined ? null : { hash: user.hash, groups: user.groups };
    },
    write: changes =>
      this.#inTurn(async table => {
        await Promise.all(changes.map(change => this.#copy(table, change)));
        this.#decoys = decoysOf(this.#users);
      }),
    watch: listener => void this.#watchers.push(listener),
  };

  /** @param gate bounds how many passwords are hashed at once */
  constructor(gate: Gate) {
    this.name = 'store';
    this.#gate = gate;
    this.#users = new Map();
    this.#table = null;
    this.#decoys = [];
    this.#onChange = () => {};
  }

  /**
   * Calls `listener` for each changed or removed user, whose clients' permissions may differ now.
   */
  onChange(listener: (username: string) => void): void {
    this.#onChange = listener;
  }

  /** Loads the users from a table. Call it once, before use. Rejects if the table does. */
  async open(table: UserTable): Promise<void> {
    for await (const { key, bytes } of table.load()) {
      const { hash, groups } = JSON.parse(new TextDecoder().decode(bytes)) as UserRecord;
      const user = userOf(hash, groups);
      if (user === null) throw unknownHash(key);
      this.#users.set(key, user);
    }
    this.#table = table;
    this.#decoys = decoysOf(this.#users);
  }

  /** Yields the users in the order in which they were first added. */
  *list(): Generator<UserInfo, void, undefined> {
    for (const [name, { groups }] of this.#users) yield { name, groups };
  }

  get(name: string): UserInfo | undefined {
    const user = this.#users.get(name);
    return user && { name, groups: user.groups };
  }

  /**
   * Adds or changes a user. The change takes effect once it is stored.
   *
   * @returns whether the user is new
   * @throws RangeError for an invalid name or field; GateFullError during too many password checks;
   * any error of the table
   */
  async put(name: string, change: UserChange): Promise<boolean> {
    checkName(name);
    const { password, hash: givenHash, groups: givenGroups } = change;
    if (givenGroups !== undefined) checkGroups(givenGroups);
    if (password !== undefined && givenHash !== undefined) {
      throw new RangeError('hash: stands beside password, expected one of them');
    }
    if (password !== undefined) checkPassword(password);
    const newHash =
      password === undefined ? givenHash : await this.#gate.run(() => argon2Hash(password));
    return this.#inTurn(async table => {
      const known = this.#users.get(name);
      const hash = newHash ?? known?.hash;
      const groups = [...(givenGroups ?? known?.groups ?? [])];
      if (hash === undefined) throw new RangeError('password: a new user needs one');
      if (known === undefined && this.#users.size >= usersMax) {
        throw new RangeError(`there are ${usersMax} users already`);
      }
      const user = userOf(hash, groups);
      if (user === null) throw new RangeError('hash: expected one as password files have it');
      const record: UserRecord = { hash, groups };
      await table.put(name, new TextEncoder().encode(JSON.stringify(record)));
      this.#users.set(name, user);
      this.#changed(name);
      return known === undefined;
    });
  }

  /** Resolves when the removal is durable, or with false if the user does not exist. */
  remove(name: string): Promise<boolean> {
    return this.#inTurn(async table => {
      if (!this.#users.has(name)) return false;
      await table.put(name, null);
      this.#users.delete(name);
      this.#changed(name);
      return true;
    });
  }

  /** @throws Error before {@link open} */
  find(username: string): User | undefined {
    this.#opened();
    return this.#users.get(username);
  }

  decoy(username: string): User | undefined {
    return decoyOf(this.#decoys, username);
  }

  async #copy(table: UserTable, [name, record]: RecordChange): Promise<void> {
    const old = this.records.read(name);
    if (isDeepStrictEqual(old, record)) return;
    const user = record && userOf(record.hash, record.groups);
    if (record !== null && user === null) throw unknownHash(name);
    await table.put(name, record && new TextEncoder().encode(JSON.stringify(record)));
    if (user === null) this.#users.delete(name);
    else this.#users.set(name, user);
    // A new user has no clients to check again.
    if (old !== null) this.#onChange(name);
  }

  #changed(name: string): void {
    for (const watcher of this.#watchers) watcher(name);
    this.#decoys = decoysOf(this.#users);
    this.#onChange(name);
  }

  #inTurn<Result>(change: (table: UserTable) => Promise<Result>): Promise<Result> {
    return this.#changes.run(() => change(this.#opened()));
  }

  #opened(): UserTable {
    if (this.#table === null) throw new Error('only a running server knows the users of its store');
    return this.#table;
  }
}

function unknownHash(name: string): Error {
  return new Error(`user ${JSON.stringify(name)}: a hash of an unknown kind`);
}

function checkName(name: string): void {
  if (name !== '' && name.isWellFormed() && Buffer.byteLength(name) <= nameBytesMax) return;
  throw new RangeError(`name: expected 1 to ${nameBytesMax} bytes of UTF-8`);
}

function checkPassword(password: string): void {
  if (password !== '' && Buffer.byteLength(password) <= nameBytesMax) return;
  throw new RangeError(`password: expected 1 to ${nameBytesMax} bytes`);
}

function checkGroups(groups: readonly string[]): void {
  const isGroup = (one: unknown): boolean =>
    typeof one === 'string' && one !== '' && one.length <= groupLengthMax;
  if (Array.isArray(groups) && groups.length <= groupsMax && groups.every(isGroup)) return;
  throw new RangeError(
    `groups: expected at most ${groupsMax} names of 1 to ${groupLengthMax} characters`,
  );
}
