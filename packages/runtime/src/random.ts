/**
 * Randomness as the rest of Godwit sees it: handed in, so that a seed reproduces a run.
 */

/** A source of random numbers. */
export interface Random {
  /** A uniformly distributed integer from 0 to 2^32-1. */
  uint32(): number;
  /** `length` random bytes; `length` is 0 to 65,536. */
  bytes(length: number): Uint8Array;
}

/** Cryptographically random integers. A browser bundle imports these without `systemRandom`. */
export const systemIntegers: Pick<Random, 'uint32'> = {
  uint32: () => crypto.getRandomValues(new Uint32Array(1))[0],
};

/**
 * Integers for delays and for names that only have to differ, never for a secret. They come from
 * `Math.random` where Web Crypto is missing, as in React Native.
 */
export const plainIntegers: Pick<Random, 'uint32'> = {
  uint32: () =>
    typeof globalThis.crypto?.getRandomValues === 'function'
      ? systemIntegers.uint32()
      : (Math.random() * 2 ** 32) >>> 0,
};

/** The system's cryptographic source. */
export const systemRandom: Random = {
  uint32: () => systemIntegers.uint32(),
  bytes: length => crypto.getRandomValues(new Uint8Array(length)),
};
