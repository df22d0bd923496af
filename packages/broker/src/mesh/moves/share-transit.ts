/**
 * A home's part in a move. While shares move, two homes have their data, and the share map alone
 * says whose copy counts. Each of the two first stores a note with the shares, which allows it to
 * delete the losing copy, even after a crash. Data that no note covers is never deleted.
 */
import { EngineError } from '@godwit/storage';
import { isLocalTopic } from '../../routing/reserved-topic.ts';
import type { Session } from '../../session/session.ts';
import type { PendingWill } from '../../session/will.ts';
import { homeOf, type ShareMove, shareOf } from '../../shares/share-map.ts';
import { settled } from '../peers/mesh-context.ts';
import type { PeerTable } from '../peers/peer-table.ts';
import { noBytes, type Requests } from '../peers/requests.ts';
import { readParcel } from '../wire/frames.ts';
import type { MovedBatch } from './share-export.ts';
import { ShareImport } from './share-import.ts';
import { eachTopic, keysAtOnce } from './share-topics.ts';

/** This home's copy of the moving shares. */
interface Copy {
  readonly topics: Iterable<string>;
  sessions(): Session[];
}

export interface TransitHandlers {
  publishWill(will: PendingWill): void;
  /** This home has got more shares, with their sessions and retained messages. */
  onGained(): void;
}

const notePrefix = 'moving/';
/** A move does not begin while a queue is longer, because the pause lasts until all are empty. */
const queuedMax = 50_000;

export class ShareTransit {
  /** Resolves when the losing copies and the notes of past moves are gone. */
  cleaned: Promise<unknown> = Promise.resolve();
  /** This home has never had a copy of the users and rules, so it must not take shares. */
  lacksSettings = false;
  readonly #table: PeerTable;
  readonly #handlers: TransitHandlers;
  #current: { readonly move: ShareMove; readonly copy: Copy } | null = null;
  /** For each share, whether it was this home's in the last map; null until the data is recovered. */
  #owned: readonly boolean[] | null = null;

  constructor(
    table: PeerTable,
    requests: Requests,
    filtersKnown: () => Promise<unknown>,
    handlers: TransitHandlers,
  ) {
    this.#table = table;
    this.#handlers = handlers;
    const serve = (service: string, run: (body: Uint8Array) => unknown): void =>
      requests.serve(service, async body => {
        await run(body);
        return noBytes;
      });
    requests.serve('$move-ready', () => {
      this.#checkReady();
      // Without this byte, version 0.9.0 would send each message once for every session.
      return Uint8Array.of(1);
    });
    serve('$move-quiet', body => this.#becomeQuiet(readParcel<number>(body)[0]));
    serve('$move-batch', body => this.#import(...readParcel<MovedBatch>(body)));
    serve('$move-announce', filtersKnown);
  }

  /** @throws Error unless the move is still the map's */
  moveOf(id: number): ShareMove {
    const { map, timers } = this.#table;
    if (map.move?.id !== id || timers.isStopped) throw new Error('the move was cancelled');
    return map.move;
  }

  /** Stores the note for a move. `copy` is deleted if the move ends in the other home's favour. */
  async begin(move: ShareMove, copy: Copy): Promise<void> {
    const { records, map } = this.#table;
    await records.open(noteOf(move));
    if (this.#table.map.move?.id !== map.move?.id) records.remove(noteOf(move));
    this.#current = { move: this.moveOf(move.id), copy };
  }

  onMap(): void {
    const before = this.#owned;
    this.#owned = this.#ownedNow();
    this.#endMove();
    // Shares without sessions or retained messages move without a copy, but their clients come too.
    if (before?.some((was, share) => !was && this.#owned![share])) this.#handlers.onGained();
  }

  #ownedNow(): boolean[] {
    const { map, settings } = this.#table;
    return Array.from(map.owners, owner => map.homes[owner] === settings.self);
  }

  /** Keeps or deletes this home's copy if the new map has ended the move. */
  #endMove(): void {
    const { map, settings } = this.#table;
    if (this.#current === null || this.#current.move.id === map.move?.id) return;
    const { move, copy } = this.#current;
    this.#current = null;
    const isOurs = map.homes[map.owners[move.shares[0]]] === settings.self;
    if (isOurs) this.#table.records.remove(noteOf(move));
    else this.#discard(copy, [noteOf(move)]);
    if (isOurs && copy instanceof ShareImport) copy.activate();
  }

  /**
   * Finds the recovered data that belongs to other homes.
   * @returns a function that deletes it
   * @throws EngineError if no interrupted move explains the data
   */
  async findLeftovers(): Promise<() => void> {
    const table = this.#table;
    const { sessions, clock } = table.context;
    this.#owned = this.#ownedNow();
    const notes = table.records.names(notePrefix);
    const noted = new Set(notes.flatMap(note => note.split('/')[2].split(',').map(Number)));
    const foreign: Session[] = [];
    let seen = 0;
    for (const session of sessions.values()) {
      if (!table.owns(session.clientId)) foreign.push(session);
      seen += 1;
      if (seen % keysAtOnce === 0) await new Promise<void>(go => clock.defer(go));
    }
    const topics: string[] = [];
    if (table.map.homes.length > 1) {
      await eachTopic(table.context, topic => {
        if (!table.owns(topic) && !isLocalTopic(topic)) topics.push(topic);
      });
    }
    const keys = [...foreign.map(({ clientId }) => clientId), ...topics];
    const stray = keys.find(key => !noted.has(shareOf(key)));
    if (stray !== undefined) {
      throw new EngineError(
        'version',
        `the share map does not belong to this data: home ${table.settings.self} stores ` +
          `${JSON.stringify(stray)}, which the map gives to home ${homeOf(table.map, stray)}`,
      );
    }
    return () => {
      if (notes.length > 0) this.#discard({ topics, sessions: () => foreign }, notes);
    };
  }

  #discard(copy: Copy, notes: readonly string[]): void {
    const { records, context } = this.#table;
    const durability = context.durability!;
    for (const session of copy.sessions()) {
      session.will?.discard();
      durability.disown(session);
      context.sessions.end(session);
    }
    const removals = Array.from(copy.topics, topic => {
      context.retained.delete(topic);
      return durability.writeRetained(topic, null);
    });
    // The accept log could bring a retained message back until the broker's mark is durable.
    this.cleaned = Promise.all([this.cleaned, ...removals])
      .then(() => settled(durability))
      .then(() => {
        for (const note of notes) records.remove(note);
      })
      // Only a failed engine refuses a removal. The next start finds the note.
      .catch(() => {});
  }

  async #import(batch: MovedBatch, blocks: readonly Uint8Array[]): Promise<void> {
    const move = this.moveOf(batch.move);
    if (this.#current === null) {
      await this.begin(
        move,
        new ShareImport(this.#table.context, move, this.#handlers.publishWill),
      );
      this.moveOf(batch.move);
    }
    await (this.#current!.copy as ShareImport).add(batch, blocks, this.#table.leadOver(move.from));
  }

  #checkReady(): void {
    const { context, settings, peers, undecided, isComplete } = this.#table;
    const check = (isMet: boolean, fault: string): void => {
      if (!isMet) throw new Error(`home ${settings.self} ${fault}`);
    };
    check(context.durability !== null, 'has no storage engine');
    check(!context.durability!.isFull, 'has a full disk');
    check(!this.lacksSettings, 'has not copied the users and rules yet');
    check(isComplete, 'does not reach all homes');
    check(
      [...peers.values(), undecided!].every(({ queue }) => queue.length <= queuedMax),
      'has a backlog',
    );
  }

  /** Resolves when everything that this home has accepted is stored by its receivers' homes. */
  async #becomeQuiet(id: number): Promise<void> {
    const table = this.#table;
    const queues = [...table.peers.values(), table.undecided!].map(({ queue }) => queue);
    do await Promise.all(queues.map(queue => queue.drained()));
    while (this.moveOf(id).isPaused && queues.some(({ length }) => length > 0));
    this.#checkReady();
    table.isQuiet = true;
    table.update();
    // A crash must not bring back a confirmed message, which would reach the moved sessions again.
    await settled(table.context.durability!);
  }
}

function noteOf({ id, shares }: ShareMove): string {
  return `${notePrefix}${id}/${shares}`;
}
