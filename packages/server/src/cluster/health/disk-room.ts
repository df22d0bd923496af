/** How much free space a machine needs, and when it warns that the space is running out. */
import type { DiskSpace } from './disk-check.ts';

/** A home reserves up to this much on each of its log servers, and refuses messages without it. */
const roomPerHomeBytes = 400e6;
/** A machine warns, or stays set aside, until it has this many times the room that the homes need. */
export const roomMargin = 1.25;
/** A machine warns a fifth of its disk before the homes lack room, but at most this much before. */
const warningBytesMax = 8 * 1024 ** 3;

/** Homes with little traffic reserve far less, so a small log server must not count as full while it is empty. */
export function neededRoom(homes: number, serverBytesMax: number): number {
  return Math.min(homes * roomPerHomeBytes, serverBytesMax / 3);
}

/**
 * @param roomBytes the bytes that the machine's log server can still store; undefined if unknown
 * @param neededBytes the room that the homes need on a log server
 */
export function isAlmostFull(
  { freeBytes, totalBytes }: DiskSpace,
  roomBytes: number | undefined,
  neededBytes: number,
): boolean {
  const wantedBytes = neededBytes + Math.min(totalBytes / 5, warningBytesMax);
  const isServerShort = roomBytes !== undefined && roomBytes < roomMargin * neededBytes;
  return isServerShort || freeBytes < Math.min(wantedBytes, totalBytes / 2);
}
