/**
 * Divides the users into buckets by name, and keeps a 64-bit digest of each bucket's records. Two
 * homes compare their digests, and copy only the buckets that differ. Homes of different versions
 * do so too, so the number of buckets and the hash functions must never change.
 */

const bucketCount = 1024;

/** The bucket of the name in `bytes[start..end)`. */
export function bucketOf(bytes: Uint8Array, start: number, end: number): number {
  let hash = 1;
  for (let at = start; at < end; at += 1) hash = mixed(hash, bytes[at]);
  return hash & (bucketCount - 1);
}

export class UserDigests {
  /** Two words for each bucket: the exclusive or of its users' hashes. */
  readonly #words = new Int32Array(2 * bucketCount);

  /** Adds a record to its bucket's digest. A second call with the same record takes it out. */
  toggle(name: Uint8Array, json: Uint8Array): void {
    let low = name.length;
    let high = json.length;
    for (let at = -name.length; at < json.length; at += 1) {
      low = mixed(low, at < 0 ? name[name.length + at] : json[at]);
      high = mixed(high, low);
    }
    const word = 2 * bucketOf(name, 0, name.length);
    this.#words[word] ^= low;
    this.#words[word + 1] ^= high;
  }

  /** The digest of each bucket. */
  list(): string[] {
    const words = this.#words;
    return Array.from({ length: bucketCount }, (_, at) => `${words[2 * at]} ${words[2 * at + 1]}`);
  }
}

function mixed(hash: number, value: number): number {
  const product = Math.imul(hash ^ value, 0x9e3779b1);
  return product ^ (product >>> 15);
}
