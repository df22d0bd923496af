/** Compiles the patterns of one schema with RE2, whose time grows linearly with the text. */
import type { CodeOptions } from 'ajv';
import { RE2JS } from 're2js';
import { spend } from './step-budget.ts';

const patternLengthMax = 1000;
/** Upper bound on the instructions of all patterns of a schema. `a{1000}` has a thousand. */
const instructionsMax = 10_000;
/** A class such as `\p{L}` takes as long to compile as this many instructions. */
const unicodeClassInstructions = 100;

interface Pattern {
  test(text: string): boolean;
  /** ajv tells patterns apart by this text. */
  toString(): string;
}

export function linearPatterns(): NonNullable<CodeOptions['regExp']> {
  const known = new Map<string, Pattern>();
  let instructions = 0;
  const compile = (source: string): Pattern => {
    const program = programOf(source);
    instructions += program.programSize() + (source.length >> 2);
    instructions += unicodeClassInstructions * (source.match(/\\p/gi)?.length ?? 0);
    if (instructions <= instructionsMax) return { test: testOf(program), toString: () => source };
    throw new Error(`its patterns are too large; the most is ${instructionsMax} instructions`);
  };
  const engine = (source: string): Pattern => {
    if (!known.has(source)) known.set(source, compile(source));
    return known.get(source)!;
  };
  return Object.assign(engine, { code: 're2js' });
}

function programOf(source: string): RE2JS {
  if (source.length > patternLengthMax) {
    throw new Error(`a pattern has ${source.length} characters; the most is ${patternLengthMax}`);
  }
  try {
    // The translation turns `\k` into a letter, and ignoring case is slow to compile for wide ranges.
    const found = /(?<!\\)(?:\\\\)*(\\k<|\(\?[a-zU]*i)/.exec(source);
    if (found !== null) throw new Error(`it has ${found[1]}`);
    return RE2JS.compile(RE2JS.translateRegExp(source));
  } catch (error) {
    const why = `is not RE2 without lookaround, backreferences and (?i): ${(error as Error).message}`;
    throw new Error(`the pattern ${JSON.stringify(source)} ${why}`);
  }
}

function testOf(program: RE2JS): Pattern['test'] {
  const size = program.programSize();
  // A one-pass program follows a single path. Any other may run each instruction for each character.
  if (program.re2().onepass !== null) {
    return text => {
      spend((text.length + 4) * (6 + (size >> 5)));
      return program.test(text);
    };
  }
  return text => {
    spend((text.length + 4) * size * 2);
    // Unlike `test`, a matcher keeps no cache of states, which payloads could grow to 8 MiB a pattern.
    return program.matcher(text).find();
  };
}
