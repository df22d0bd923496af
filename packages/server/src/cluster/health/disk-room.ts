/** How much free space a machine needs, and when it warns that the space is running out. */
import type { DiskSpace } from './disk-check.ts';
import { room } from './thresholds.ts';

/** Homes with little traffic reserve far less, so a small log server must not count as full while it is empty. */
export function neededRoom(homes: number, serverBytesMax: number): number {
  return Math.min(homes * room.perHomeBytes, serverBytesMax / 3);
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
  const wantedBytes = neededBytes + Math.min(totalBytes / 5, room.warningBytesMax);
  const isServerShort = roomBytes !== undefined && roomBytes < room.margin * neededBytes;
  return isServerShort || freeBytes < Math.min(wantedBytes, totalBytes / 2);
}
