/**
 * A walk through the topics that a filter matches. The tree may change between its steps: topics
 * that are there all the time are visited exactly once, in no particular order.
 */
import { utf8Length, writeUtf8 } from '@godwit/protocol';
import { root, type TopicNodes } from './topic-nodes.ts';

const plus = 0x2b;
const hash = 0x23;
const slash = 0x2f;
const dollar = 0x24;
/** Steps without a match after which a walk answers all the same. */
const barrenSteps = 1024;

/**
 * Depth first through the nodes that match; needs no stack, since nodes know their way up. Between
 * its steps it rests on a node, which then stays: one not run to its end is to be closed.
 */
export class TopicWalk {
  /** The node that it rests on. */
  node: number;
  readonly #nodes: TopicNodes;
  /** The filter, and where each of its levels begins; a final '#' is not one of them. */
  readonly #filter: Uint8Array;
  readonly #starts: number[];
  readonly #subtree: boolean;
  #depth: number;
  /** [MQTT-4.7.2-1] the node begins with '$', which a leading wildcard does not match. */
  #isHidden: boolean;

  /** @param filter a valid one, without `$share/…/` */
  constructor(nodes: TopicNodes, filter: string) {
    const bytes = new Uint8Array(utf8Length(filter));
    writeUtf8(bytes, 0, filter);
    const starts = [0];
    for (let at = 0; at < bytes.length; at += 1) if (bytes[at] === slash) starts.push(at + 1);
    this.node = root;
    this.#nodes = nodes;
    this.#filter = bytes;
    this.#starts = starts;
    this.#subtree = bytes[starts[starts.length - 1]] === hash;
    if (!this.#subtree) starts.push(bytes.length + 1);
    this.#depth = 0;
    this.#isHidden = false;
  }

  /**
   * Goes on to the next topic that matches and has something.
   * @returns false where it has found none for long, and for good at the end: then {@link node} is
   *   {@link root}
   */
  advance(): boolean {
    const nodes = this.#nodes;
    const from = this.node;
    let isFound = false;
    for (let steps = 0; !isFound && steps < barrenSteps; steps += 1) {
      if (!this.#step()) break;
      isFound = this.#depth >= this.#levels && nodes.held(this.node) !== 0 && !this.#isHidden;
    }
    nodes.pin(this.node);
    nodes.unpin(from);
    return isFound;
  }

  close(): void {
    this.#nodes.unpin(this.node);
    this.node = root;
  }

  /** How many levels a topic has at least. */
  get #levels(): number {
    return this.#starts.length - 1;
  }

  /** Goes to the next node that may match, or have one below that does. */
  #step(): boolean {
    const nodes = this.#nodes;
    let depth = this.#depth + 1;
    let next = this.#below();
    while (next === root && depth > 1) {
      depth -= 1;
      if (this.#isWildcard(depth - 1)) next = nodes.next(this.node);
      if (next === root) this.node = nodes.parent(this.node);
    }
    this.node = next;
    this.#depth = depth;
    if (next === root) return false;
    this.#isHidden = depth === 1 && this.#isWildcard(0) && this.#beginsWithDollar(next);
    return true;
  }

  /** The first child to be walked. */
  #below(): number {
    const depth = this.#depth;
    if (this.#isHidden) return root;
    if (this.#isWildcard(depth)) return this.#nodes.first(this.node);
    if (depth >= this.#levels) return root;
    const { table } = this.#nodes;
    return table.find(this.node, this.#filter, this.#starts[depth], this.#starts[depth + 1] - 1);
  }

  #isWildcard(depth: number): boolean {
    if (depth >= this.#levels) return this.#subtree;
    const start = this.#starts[depth];
    return this.#filter[start] === plus && this.#starts[depth + 1] === start + 2;
  }

  #beginsWithDollar(node: number): boolean {
    const { table } = this.#nodes;
    table.open(node);
    return table.keyLength > 0 && table.bytes[table.start + table.keyStart] === dollar;
  }
}
