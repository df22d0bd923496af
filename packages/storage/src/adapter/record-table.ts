/**
 * One connection to the records that an installation keeps in a database. The records form named
 * logs, and each change of them also replaces the note `head`.
 */

/** A record to add. The records of a log are numbered from 1, without gaps. */
export interface TableRecord {
  readonly log: string;
  readonly number: number;
  readonly bytes: Uint8Array;
}

/** The records of a log from `first` up to, but not including, `end`. */
export interface RecordRange {
  readonly log: string;
  readonly first: number;
  readonly end: number;
}

export interface TableCommit {
  /** The text that the note `head` must have; empty for a new installation. */
  readonly expected: string;
  /** The new text of the note `head`. No other commit has this text. */
  readonly head: string;
  readonly added: readonly TableRecord[];
  /** Applied after `added`, so a range may include records of this commit. */
  readonly removed: readonly RecordRange[];
  /** The writer stays within `roomBytes` by itself, so a full database should still take the commit. */
  readonly isReserved: boolean;
}

export interface TableState {
  /** The server's settings that can lose a confirmed write, each with the value that it needs. */
  readonly risks: readonly string[];
  /** Infinite if the server does not say, or can make room by itself. */
  readonly roomBytes: number;
  /** Changes when another server process answers, as behind a proxy. Absent if the server hides it. */
  readonly serverId?: string | undefined;
}

/**
 * Takes one call at a time, and none after a call has failed. An error has `kind: 'failed'` if a
 * person must act, as for a wrong password. Names of logs and texts of notes are printable ASCII.
 */
export interface RecordTable {
  inspect(): Promise<TableState>;
  /** Rejects if the user cannot write the table, or cannot create it while it is missing. Changes nothing. */
  checkRights?(): Promise<void>;
  /** Resolves with an empty text if the note does not exist. */
  note(name: 'head' | 'standby'): Promise<string>;
  setNote(name: 'standby', text: string): Promise<void>;
  /** The numbers of a log's first and last record; zeros for an empty log. */
  ends(log: string): Promise<[first: number, last: number]>;
  read(log: string, from: number, countMax: number): Promise<Omit<TableRecord, 'log'>[]>;
  /** How many records from `from` on fit into `bytesMax` together. It downloads none of them. */
  countFitting(log: string, from: number, countMax: number, bytesMax: number): Promise<number>;
  /**
   * Makes all changes or none. The server needs no further word from the client once it has begun.
   * @returns whether the note `head` now has the new text, possibly from an earlier attempt
   */
  commit(commit: TableCommit): Promise<boolean>;
  close(): void;
}
