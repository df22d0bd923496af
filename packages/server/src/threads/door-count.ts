/** Decides which listeners move to door threads, and how many of these start. */
import type { Config, ListenerConfig } from '../config/config.ts';

const autoDoorsMax = 4;

/** An inherited socket cannot be bound again by each door. */
export function suitsDoors({ type, fd }: ListenerConfig): boolean {
  return fd === undefined && type !== 'mqtt' && type !== 'unix';
}

export function doorCount({ threads, listeners }: Config, cores: number): number {
  const { homes = 1, doors = 'auto' } = threads ?? {};
  if (doors !== 'auto') return doors;
  if (homes === 1 || !listeners.some(suitsDoors)) return 0;
  return Math.max(0, Math.min(cores - homes, autoDoorsMax));
}
