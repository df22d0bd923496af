/** A map of bounded size that evicts its oldest entry. */
export class Recent<Value> {
  readonly #entries: Map<string, Value>;
  readonly #max: number;

  constructor(max: number) {
    this.#entries = new Map();
    this.#max = max;
  }

  /** Returns the value for `name`, and creates it if it is missing. */
  of(name: string, create: () => Value): Value {
    const known = this.#entries.get(name);
    if (known !== undefined) return known;
    if (this.#entries.size >= this.#max) {
      const [oldest] = this.#entries.keys();
      this.#entries.delete(oldest);
    }
    const value = create();
    this.#entries.set(name, value);
    return value;
  }
}
