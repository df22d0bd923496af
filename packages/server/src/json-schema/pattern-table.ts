/**
 * Turns a pattern's RE2 program into a table of states, which takes one lookup for each character.
 * The program itself may run each of its instructions for each character, and has to pay for that.
 */
import type { RE2JS } from 're2js';

/** An instruction of re2js. */
interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  /** One character, or the first and last one of each range. */
  readonly runes: ArrayLike<number>;
  matchRune(rune: number): boolean;
}

const [alt, altMatch, emptyWidth, fail, match, rune, anyRune, anyButNewline] = [
  1, 2, 4, 5, 6, 8, 10, 11,
];
/** The conditions of `emptyWidth` that a table can keep. */
const [atStart, atEnd] = [4, 8];
const foldsCase = 1;
/** The entries of a table for a text that has matched, and for one that no longer can. */
const [matched, failed] = [-1, -2];

/** The work that all tables of one schema may take, in visited instructions. */
export interface TableBudget {
  left: number;
}

/** Null if the pattern has `\b` or the like, or its table would exceed the budget. */
export function tableTest(pattern: RE2JS, budget: TableBudget): ((text: string) => boolean) | null {
  const { inst: program, start } = pattern.re2().prog as { inst: Instruction[]; start: number };
  const isBeyondTables = ({ op, arg }: Instruction): boolean =>
    op > anyButNewline || (op === emptyWidth && (arg & ~(atStart | atEnd)) !== 0);
  if (program.some(isBeyondTables)) {
    return null;
  }
  const bounds = classBounds(program);
  const follow = (from: readonly number[], place: number): number[] => {
    const found = reachable(program, from, place);
    budget.left -= found.size + 4;
    return [...found].filter(at => isWaiting(program[at])).sort((a, b) => a - b);
  };
  const hasMatch = (state: readonly number[]): boolean =>
    state.some(at => program[at].op === match);
  // Each state is the instructions that wait for a character. Only the first is at the text's start.
  const states = [follow([start], atStart)];
  const numbers = new Map<string, number>();
  const [table, matchesAtEnd]: [number[], boolean[]] = [[], []];
  for (const [number, state] of states.entries()) {
    matchesAtEnd.push(hasMatch(follow(state, number === 0 ? atStart | atEnd : atEnd)));
    for (const first of bounds) {
      budget.left -= state.length;
      if (budget.left < 0) return null;
      const taken = state.filter(at => takes(program[at], first)).map(at => program[at].out);
      const next = follow([...taken, start], 0);
      const key = next.join();
      if (hasMatch(state) || hasMatch(next)) table.push(matched);
      else if (next.length === 0) table.push(failed);
      else {
        if (!numbers.has(key)) numbers.set(key, states.push(next) - 1);
        table.push(numbers.get(key)!);
      }
    }
  }
  return testOf(Int32Array.from(table), bounds, matchesAtEnd);
}

function testOf(
  table: Int32Array,
  bounds: readonly number[],
  matchesAtEnd: readonly boolean[],
): (text: string) => boolean {
  const classOf = (code: number): number => {
    let [low, high] = [0, bounds.length - 1];
    while (low < high) {
      const middle = (low + high + 1) >> 1;
      if (bounds[middle] <= code) low = middle;
      else high = middle - 1;
    }
    return low;
  };
  return text => {
    let state = 0;
    for (let at = 0; at < text.length && state >= 0; at += 1) {
      const code = text.codePointAt(at)!;
      if (code > 0xffff) at += 1;
      state = table[state * bounds.length + classOf(code)];
    }
    return state < 0 ? state === matched : matchesAtEnd[state];
  };
}

/** The first character of each run of characters that no instruction tells apart, in order. */
function classBounds(program: readonly Instruction[]): number[] {
  const bounds = new Set([0, 10, 11]);
  // The copies that a repetition makes share their list.
  for (const runes of new Set(program.map(instruction => instruction.runes))) {
    for (let at = 0; at < runes.length; at += 2) {
      bounds.add(runes[at]).add((runes[at + 1] ?? runes[at]) + 1);
    }
  }
  // RE2 compiles `[aA]` as one letter that ignores case.
  for (const { op, arg, runes } of program) {
    if (op !== rune || runes.length !== 1 || (arg & foldsCase) === 0) continue;
    const letter = String.fromCodePoint(runes[0]);
    for (const other of letter.toLowerCase() + letter.toUpperCase()) {
      bounds.add(other.codePointAt(0)!).add(other.codePointAt(0)! + 1);
    }
  }
  return [...bounds].sort((a, b) => a - b);
}

/** Whether the instruction needs a character or the end of the text, or is the match itself. */
function isWaiting({ op, arg }: Instruction): boolean {
  return op >= rune || op === match || (op === emptyWidth && (arg & atEnd) !== 0);
}

function takes(instruction: Instruction, code: number): boolean {
  const { op } = instruction;
  if (op >= anyRune) return op === anyRune || code !== 10;
  return op >= rune && instruction.matchRune(code);
}

/** The instructions that can be reached without reading. @param place the conditions that hold */
function reachable(
  program: readonly Instruction[],
  from: readonly number[],
  place: number,
): Set<number> {
  const found = new Set(from);
  for (const at of found) {
    const { op, out, arg } = program[at];
    const isBarred = op === emptyWidth && (arg & ~place) !== 0;
    if (op >= rune || op === match || op === fail || isBarred) continue;
    found.add(out);
    if (op === alt || op === altMatch) found.add(arg);
  }
  return found;
}
