/**
 * Replaces those keywords of ajv that compare every pair of values, or divide in binary. Values are
 * compared by a canonical text, so that the work grows only with their size.
 */
import { _, type Ajv } from 'ajv';
import { spend } from './step-budget.ts';

type Test = (data: never) => boolean;

/** Upper bound on the allowed values in an error, in characters. */
const shownLengthMax = 80;

export function useLinearKeywords(ajv: Pick<Ajv, 'removeKeyword' | 'addKeyword'>): void {
  const replace = <Value>(
    keyword: string,
    type: 'array' | 'number' | [],
    testOf: (value: Value) => Test,
    messageOf: (value: Value) => string,
  ): void => {
    ajv.removeKeyword(keyword).addKeyword({
      keyword,
      type,
      error: { message: ({ schema }) => messageOf(schema), params: () => _`{}` },
      code(cxt) {
        const test = cxt.gen.scopeValue('keyword', { ref: testOf(cxt.schema) });
        cxt.fail(_`!${test}(${cxt.data})`);
      },
    });
  };
  replace(
    'const',
    [],
    value => isAmong([value]),
    value => `must be ${shown([value])}`,
  );
  replace('enum', [], isAmong, values => `must be one of ${shown(values)}`);
  replace(
    'uniqueItems',
    'array',
    isOn => (isOn ? areUnique : () => true),
    () => 'must have no duplicate items',
  );
  replace('multipleOf', 'number', isMultipleOf, divisor => `must be a multiple of ${divisor}`);
}

function shown(values: readonly unknown[]): string {
  const text = JSON.stringify(values).slice(1, -1);
  return text.length > shownLengthMax ? `${text.slice(0, shownLengthMax)}…` : text;
}

function isNested(value: unknown): value is object {
  return typeof value === 'object' && value !== null;
}

function isAmong(values: readonly unknown[]): (data: unknown) => boolean {
  const plain = new Set(values.filter(value => !isNested(value)));
  const nested = new Set(values.filter(isNested).map(canonical));
  return data =>
    isNested(data) ? nested.size > 0 && nested.has(canonical(data)) : plain.has(data);
}

/** Numbers become texts too: V8 hashes those with a random seed, so no payload can choose collisions. */
function areUnique(items: readonly unknown[]): boolean {
  return new Set(items.map(canonical)).size === items.length;
}

/** A text that is the same for equal values, whatever the order of their members. */
function canonical(value: unknown): string {
  let text: string;
  if (typeof value === 'string') text = JSON.stringify(value);
  else if (!isNested(value)) text = `=${value}`;
  else if (Array.isArray(value)) text = `[${value.map(canonical).join()}]`;
  else {
    const names = Object.keys(value).sort();
    text = `{${names.map(name => `${canonical(name)}:${canonical(Reflect.get(value, name))}`).join()}}`;
  }
  spend(24 + (text.length >> 1));
  return text;
}

/** Counts in decimals, where 0.07 is a multiple of 0.01. */
function isMultipleOf(divisor: number): (data: number) => boolean {
  const [digits, exponent] = decimalOf(divisor);
  return data => {
    if (Number.isSafeInteger(data) && Number.isSafeInteger(divisor)) return data % divisor === 0;
    const [dataDigits, dataExponent] = decimalOf(data);
    const shift = dataExponent - exponent;
    spend(80 + Math.abs(shift));
    const scale = 10n ** BigInt(Math.abs(shift));
    return (shift < 0 ? dataDigits % (digits * scale) : (dataDigits * scale) % digits) === 0n;
  };
}

/** Splits a finite number into `digits` × 10 ^ `exponent`. */
function decimalOf(number: number): [digits: bigint, exponent: number] {
  const [mantissa, exponent] = number.toExponential().split('e');
  const [whole, fraction = ''] = mantissa.split('.');
  return [BigInt(whole + fraction), Number(exponent) - fraction.length];
}
