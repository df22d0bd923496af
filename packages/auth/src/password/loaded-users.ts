/** The stored users in memory. A user stays packed, and is decoded when a login needs it. */
import type { Clock } from '@godwit/runtime';
import { decoyOf } from '../chain/decoy.ts';
import { isSaltedHash } from './mosquitto-hash.ts';
import { PackedUsers } from './packed-users.ts';
import { decoysMax } from './user-list.ts';
import { type StoredUser, storedUser, type UserRecord } from './user-record.ts';

/** Upper bound on the JSON of the users that stay decoded, in bytes. It fits about 1,800 devices. */
const decodedBytesMax = 256 * 1024;
const decoder = new TextDecoder();

export class LoadedUsers {
  readonly packed: PackedUsers = new PackedUsers();
  /** The number of users with a certificate or an old password. */
  withEnds = 0;
  readonly #clock: Clock;
  /** The recently decoded users, so that the clients of one user share its rules. */
  readonly #decoded = new Map<string, StoredUser>();
  #decodedBytes = 0;
  #decoyNames: readonly string[] | null = null;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(name: string): boolean {
    return this.packed.versionOf(name) !== 0;
  }

  recordOf(name: string): UserRecord | null {
    return parse(this.packed.get(name));
  }

  find(name: string): StoredUser | undefined {
    const known = this.#decoded.get(name);
    if (known !== undefined) return known;
    const json = this.packed.get(name);
    if (json === null) return undefined;
    if (this.#decodedBytes > decodedBytesMax) {
      this.#decoded.clear();
      this.#decodedBytes = 0;
    }
    const user = this.#decode(name, parse(json)!);
    this.#decoded.set(name, user);
    this.#decodedBytes += json.length;
    return user;
  }

  /** See `UserList.follow`. */
  follow(name: string): () => StoredUser | undefined {
    let [changes, version] = [0, 0];
    let user: StoredUser | undefined;
    return () => {
      if (changes === this.packed.changes) return user;
      const newest = this.packed.versionOf(name);
      if (newest !== version) user = this.find(name);
      [changes, version] = [this.packed.changes, newest];
      return user;
    };
  }

  decoy(username: string): StoredUser | undefined {
    this.#decoyNames ??= this.packed.names().take(decoysMax).toArray();
    const name = decoyOf(this.#decoyNames, username);
    return name === undefined ? undefined : this.find(name);
  }

  /** Adds or replaces a user, or removes it with null. @returns the parsed record */
  set(name: string, json: Uint8Array | null): UserRecord | null {
    const record = parse(json);
    if (this.withEnds > 0 && hasEnds(this.recordOf(name))) this.withEnds -= 1;
    if (hasEnds(record)) this.withEnds += 1;
    this.packed.set(name, json);
    this.#decoded.delete(name);
    this.#decoyNames = null;
    return record;
  }

  /** @throws Error if a login could not decode the record's hash or rules */
  check(name: string, record: UserRecord): void {
    if (record.rules?.length || !isSaltedHash(record.hash)) this.#decode(name, record);
  }

  #decode(name: string, record: UserRecord): StoredUser {
    const user = storedUser(name, record, this.#clock);
    if (user !== null) return user;
    throw new Error(`user ${JSON.stringify(name)}: a hash of an unknown kind`);
  }
}

function parse(json: Uint8Array | null): UserRecord | null {
  return json && JSON.parse(decoder.decode(json));
}

function hasEnds(record: UserRecord | null): boolean {
  return record?.oldPassword !== undefined || record?.certificates !== undefined;
}
