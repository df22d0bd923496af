/**
 * The least that a Node program can do to store messages without waiting for the disk on its event
 * loop. A retained message costs one write. A QoS 1 message costs one synced write before its PUBACK.
 * With PACE_MS, the messages of that time share one synced write, and one write to the subscriber.
 * Messages go on to the last subscriber. Without a subscriber, QoS 0 is echoed to its sender.
 * The server knows only the MQTT 3.1.1 that the benchmarks send, in whole packets below 16 KiB.
 *
 *     node bench/support/synced-server.ts PORT FILE [PACE_MS]
 */
import { constants, fdatasyncSync, openSync, write, writeSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';

const [port, path, paceMs] = process.argv.slice(2);
const fileBytes = 8 * 1024 * 1024;
const file = openSync(path, 'w');
// Larger writes would become larger units of the page cache, which make each small write dearer.
const page = Buffer.alloc(4096);
for (let at = 0; at < fileBytes; at += page.length) writeSync(file, page);
fdatasyncSync(file);
const syncingFile = openSync(path, constants.O_WRONLY | constants.O_DSYNC);
let end = 0;
let subscriber: Socket | undefined;
const waiting: Parameters<typeof acknowledge>[] = [];

function store(fd: number, packet: Buffer, then?: () => void): void {
  if (end + packet.length > fileBytes) end = 0;
  write(fd, packet, 0, packet.length, end, error => {
    if (error) throw error;
    then?.();
  });
  end += packet.length;
}

function acknowledge(socket: Socket, packet: Buffer, bodyAt: number): void {
  const idAt = bodyAt + 2 + packet.readUInt16BE(bodyAt);
  socket.write(Uint8Array.of(0x40, 2, packet[idAt], packet[idAt + 1]));
}

function storeWaiting(): void {
  const batch = waiting.splice(0);
  const bytes = Buffer.concat(batch.map(([, packet]) => packet));
  store(syncingFile, bytes, () => {
    for (const one of batch) if (one[1][0] & 2) acknowledge(...one);
    if (subscriber?.writable) subscriber.write(bytes);
  });
}

function publish(socket: Socket, packet: Buffer, bodyAt: number): void {
  if (paceMs !== undefined) {
    if (waiting.push([socket, packet, bodyAt]) === 1) setTimeout(storeWaiting, Number(paceMs));
    return;
  }
  if (packet[0] & 2) {
    store(syncingFile, packet, () => {
      acknowledge(socket, packet, bodyAt);
      if (subscriber?.writable) subscriber.write(packet);
    });
    return;
  }
  (subscriber ?? socket).write(packet);
  if (packet[0] & 1) store(file, packet);
}

function handle(socket: Socket, packet: Buffer, bodyAt: number): void {
  if (packet[0] >> 4 === 3) publish(socket, packet, bodyAt);
  else if (packet[0] === 0x10) socket.write(Uint8Array.of(0x20, 2, 0, 0));
  else if (packet[0] === 0x82) {
    subscriber = socket;
    socket.write(Uint8Array.of(0x90, 3, packet[bodyAt], packet[bodyAt + 1], 1));
  }
}

createServer({ noDelay: true }, socket => {
  socket.on('error', () => {});
  socket.on('data', (chunk: Buffer) => {
    for (let at = 0; at < chunk.length;) {
      const isLong = chunk[at + 1] > 127;
      const size = isLong ? 3 + (chunk[at + 1] & 127) + 128 * chunk[at + 2] : 2 + chunk[at + 1];
      handle(socket, size === chunk.length ? chunk : chunk.subarray(at, at + size), isLong ? 3 : 2);
      at += size;
    }
  });
}).listen(Number(port), '127.0.0.1');
