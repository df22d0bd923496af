/** Looks up users by name, in a password file or a store. */

import { readFile } from 'node:fs/promises';
import { Serializer, systemClock } from '@godwit/runtime';
import { inTurns } from '@godwit/runtime/internal';
import { decodeText, whyUnreadable } from '@godwit/runtime/text-file';
import { decoyOf } from '../chain/decoy.ts';
import { type User, userParser } from './user-file.ts';

export interface UserList {
  /** The name in logs, such as `password /etc/godwit/users`. */
  readonly name: string;
  /** The users may have rules and attributes, and may be disabled. */
  readonly hasRights?: boolean;
  /** The users of a file. A reload replaces this map, and never changes it. */
  readonly byName?: ReadonlyMap<string, User>;
  find(username: string): User | undefined;
  /**
   * Returns a function that gives the user as it is now, and the same object until the user changes.
   * A list needs this method only if `find` makes new objects.
   */
  follow?(username: string): () => User | undefined;
  /**
   * The user whose hash an unknown name is checked against, so that the check takes the usual time.
   * A name always gets the same decoy. Undefined if the list is empty.
   */
  decoy(username: string): User | undefined;
  /** @throws Error when a file cannot be used; the users stay as they were */
  reload?(): Promise<void>;
}

/** Upper bound on decoys. They are real users, so their hashes are of the kinds in use. */
export const decoysMax = 1024;

/** The users from the last successful read of a password file. */
export class PasswordFile implements UserList {
  readonly name: string;
  /** Whether the next read skips invalid lines. */
  skipsInvalid: boolean;
  readonly #file: string;
  /** Runs one reload at a time, so that an older text cannot replace a newer one. */
  readonly #reads = new Serializer();
  #users: ReadonlyMap<string, User>;
  #decoys: readonly User[];

  constructor(file: string, skipsInvalid = false) {
    this.skipsInvalid = skipsInvalid;
    this.name = `password ${file}`;
    this.#file = file;
    this.#users = new Map();
    this.#decoys = [];
  }

  get byName(): ReadonlyMap<string, User> {
    return this.#users;
  }

  find(username: string): User | undefined {
    return this.#users.get(username);
  }

  decoy(username: string): User | undefined {
    return decoyOf(this.#decoys, username);
  }

  reload(): Promise<void> {
    return this.#reads.run(async () => {
      const text = await readFile(this.#file)
        .then(decodeText)
        .catch(cause => {
          const error = new Error(`${this.#file} ${whyUnreadable(cause)}`, { cause });
          throw Object.assign(error, { code: cause.code });
        });
      const steps = userParser.steps(this.#file, text, this.skipsInvalid ? () => {} : undefined);
      this.#users = await inTurns(systemClock, steps);
      this.#decoys = this.#users.values().take(decoysMax).toArray();
    });
  }
}
