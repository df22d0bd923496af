/** The variables, functions and operators of expressions: CEL, with additions for JSON's numbers. */
import { Environment } from '@marcbachmann/cel-js';
import { registerByteFunctions } from './byte-functions.ts';
import { parseExactJson, resultLengthMax } from './exact-json.ts';
import { lineProtocol } from './line-protocol.ts';
import { registerMapFunctions } from './map-functions.ts';
import { formatTime, nanosOf, toTime } from './times.ts';

/**
 * Functions of the library that we replace, with the names of the replacements. Its `timestamp`
 * uses the machine's time zone and refuses microseconds; its `json` rounds large numbers.
 */
export const replacedFunctions: ReadonlyMap<string, string> = new Map([
  ['timestamp', 'timestamp_'],
  ['json', 'json_'],
]);

const timestamp = 'google.protobuf.Timestamp';

type Numeric = number | bigint;

const onDoubles = {
  '+': (a: number, b: number) => a + b,
  '-': (a: number, b: number) => a - b,
  '*': (a: number, b: number) => a * b,
  '/': (a: number, b: number) => a / b,
  '%': (a: number, b: number) => a % b,
};
const onIntegers: Record<keyof typeof onDoubles, (a: bigint, b: bigint) => bigint> = {
  '+': (a, b) => a + b,
  '-': (a, b) => a - b,
  '*': (a, b) => a * b,
  '/': (a, b) => a / b,
  '%': (a, b) => a % b,
};

export function newEnvironment(): Environment {
  const environment = new Environment({
    homogeneousAggregateLiterals: false,
    enableOptionalTypes: true,
    limits: { maxAstNodes: 1000 },
  })
    .registerVariable('topic', 'string')
    .registerVariable('payload', 'dyn')
    .registerVariable('raw', 'bytes')
    .registerVariable('item', 'dyn')
    .registerVariable('index', 'dyn')
    .registerVariable('time', 'string')
    .registerVariable('qos', 'int')
    .registerVariable('retain', 'bool')
    .registerVariable('user', 'map<string, string>')
    .registerOperator('double % double', onDoubles['%'])
    .registerFunction('string.replace(string, string): string', replace)
    .registerFunction('round(dyn): dyn', (value: unknown) => round(value, 0n))
    .registerFunction('round(dyn, int): dyn', round)
    .registerFunction('string.json_(): dyn', parseEmbeddedJson)
    .registerFunction('bytes.json_(): dyn', (bytes: Uint8Array) =>
      parseEmbeddedJson(new TextDecoder().decode(bytes)),
    )
    .registerFunction(`timestamp_(dyn): ${timestamp}`, (value: unknown) => toTime(value))
    .registerFunction(`timestamp_(dyn, string): ${timestamp}`, toTime)
    .registerFunction(`string(${timestamp}): string`, formatTime)
    .registerFunction(`${timestamp}.epochMillis(): int`, (time: Date) => BigInt(time.getTime()))
    .registerFunction(`${timestamp}.epochNanos(): int`, nanosOf)
    .registerFunction('lineProtocol(string, map, map, dyn): string', lineProtocol);
  registerByteFunctions(environment);
  registerMapFunctions(environment);
  // JSON has one kind of number, so `payload.temp * 2` has to work without `2.0`.
  for (const sign of ['+', '-', '*', '/', '%'] as const) {
    const apply = (a: Numeric, b: Numeric): Numeric => calculate(sign, a, b);
    environment.registerOperator(`double ${sign} int: dyn`, apply);
    environment.registerOperator(`int ${sign} double: dyn`, apply);
  }
  return environment;
}

/** Uses doubles, unless whole numbers would lose digits. */
function calculate(sign: keyof typeof onDoubles, a: Numeric, b: Numeric): Numeric {
  const result = onDoubles[sign](Number(a), Number(b));
  const isExact = (n: Numeric): boolean => Math.abs(Number(n)) <= Number.MAX_SAFE_INTEGER;
  const isWhole = (n: Numeric): boolean => typeof n === 'bigint' || Number.isSafeInteger(n);
  if (isExact(a) && isExact(b) && isExact(result)) return result;
  return isWhole(a) && isWhole(b) ? onIntegers[sign](BigInt(a), BigInt(b)) : result;
}

function parseEmbeddedJson(text: string): unknown {
  try {
    return parseExactJson(text);
  } catch {
    throw new RangeError('json() needs a text that is JSON');
  }
}

function replace(text: string, from: string, to: string): string {
  const parts = text.split(from);
  if (parts.length * to.length > resultLengthMax) {
    throw new RangeError('the result of replace() is larger than 16 MiB');
  }
  return parts.join(to);
}

/** Rounds halves away from zero, in decimal: 1.005 to two digits is 1.01. */
function round(value: unknown, digits: bigint): Numeric {
  if (typeof value === 'bigint') return value;
  if (typeof value !== 'number') throw new TypeError('round() needs a number');
  const shift = (number: number, by: number): number => {
    const [mantissa, exponent] = number.toExponential().split('e');
    return Number(`${mantissa}e${Number(exponent) + by}`);
  };
  const rounded = Math.round(shift(Math.abs(value), Number(digits)));
  return Math.sign(value) * shift(rounded, -Number(digits));
}
