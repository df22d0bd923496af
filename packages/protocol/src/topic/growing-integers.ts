/**
 * Integers that can become very many. From a megabyte on they grow where they are: to copy them takes
 * so long that everybody would notice, most of all where memory is new to the process.
 */

interface Memory {
  /** Another one after it has grown: the one before has no bytes any more. */
  readonly buffer: ArrayBuffer;
  grow(pages: number): void;
}

/** The part of WebAssembly that is used here; our type libraries do not declare it. */
declare const WebAssembly: {
  readonly Memory: new (pages: { initial: number; maximum: number }) => Memory;
};

const pageBytes = 65_536;
/** 4 GiB of address space. The system allocates only the pages that are written. */
const pagesMax = 65_536;
const copiedBytesMax = 1024 * 1024;

export class GrowingIntegers {
  /** Another one after each {@link grow}; the one before must not be used any more. */
  array: Int32Array;
  /** Null while the array is small. */
  #memory: Memory | null;

  constructor(length: number) {
    this.array = new Int32Array(length);
    this.#memory = null;
  }

  /** Makes room for half as many again; new ones are 0. */
  grow(): void {
    const before = this.array;
    const pages = Math.ceil(before.byteLength / 2 / pageBytes);
    if (this.#memory !== null) this.#memory.grow(pages);
    else if (before.byteLength >= copiedBytesMax) {
      this.#memory = memoryOf(Math.ceil(before.byteLength / pageBytes) + pages);
    }
    if (this.#memory !== null) this.array = new Int32Array(this.#memory.buffer);
    else this.array = new Int32Array(before.length + (before.length >> 1));
    // Memory that grew in place leaves the old array empty, with nothing to copy.
    if (before.length > 0) this.array.set(before);
  }
}

/** Returns null if the process may not reserve that much address space. */
function memoryOf(initial: number): Memory | null {
  try {
    return new WebAssembly.Memory({ initial, maximum: pagesMax });
  } catch {
    return null;
  }
}
