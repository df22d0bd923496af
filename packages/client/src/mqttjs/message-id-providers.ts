/**
 * The packet identifier providers that MQTT.js exports. The client accepts them as an option but
 * never calls them: its own identifiers are always unique, which is all that either promises.
 */
import { packetIdMax } from '../limits.ts';

export interface IMessageIdProvider {
  /** Returns an identifier from 1 to 65,535, or null if none is free. */
  allocate(): number | null;
  getLastAllocated(): number | null;
  /** Marks an identifier as used. Returns false if it already was. */
  register(id: number): boolean;
  deallocate(id: number): void;
  clear(): void;
}

/** Counts from 1 to 65,535 and starts again, whether or not an identifier is in use. */
export class DefaultMessageIdProvider implements IMessageIdProvider {
  #last = 0;

  allocate(): number {
    this.#last = (this.#last % packetIdMax) + 1;
    return this.#last;
  }

  getLastAllocated(): number {
    return this.#last || packetIdMax;
  }

  register(_id: number): boolean {
    return true;
  }

  deallocate(_id: number): void {}

  clear(): void {}
}

/** Hands out the lowest identifier that is not in use. */
export class UniqueMessageIdProvider implements IMessageIdProvider {
  /** No identifier below this one is free. */
  #lowestFree = 1;
  readonly #used: Set<number> = new Set();
  #last: number | null = null;

  allocate(): number | null {
    if (this.#used.size >= packetIdMax) return null;
    while (!this.register(this.#lowestFree)) this.#lowestFree += 1;
    this.#last = this.#lowestFree;
    return this.#last;
  }

  getLastAllocated(): number | null {
    return this.#last;
  }

  register(id: number): boolean {
    if (this.#used.has(id)) return false;
    this.#used.add(id);
    return true;
  }

  deallocate(id: number): void {
    if (this.#used.delete(id)) this.#lowestFree = Math.min(this.#lowestFree, id);
  }

  clear(): void {
    this.#used.clear();
    this.#lowestFree = 1;
  }
}

/** False for a subclass, which may choose identifiers in a way that the client would not follow. */
export function isBuiltInProvider({ constructor: type }: IMessageIdProvider): boolean {
  return type === DefaultMessageIdProvider || type === UniqueMessageIdProvider;
}
