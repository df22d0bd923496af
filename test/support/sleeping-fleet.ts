/**
 * The stored state of a large fleet whose devices are away. Each device has a user, a persistent
 * session with three subscriptions, a retained state and a presence record.
 */

import { hash } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { pipeline } from 'node:stream/promises';
import { systemClock } from '@godwit/runtime';

/** The password of all users. Each user's hash has a salt of its own. */
export const fleetPassword = 'the-password-of-a-generated-fleet';
/** The one user that is no device. */
export const backendName = 'backend';
/** The topic that all devices subscribe to. */
export const noticeTopic = 'all/notice';
const presenceSeconds = 7 * 86_400;

/** The client identifier of a device, which is also its user name. */
export function deviceName(index: number): string {
  return `meter-${`${index}`.padStart(9, '0')}`;
}

export function deviceFilters(name: string): string[] {
  return [`fleet/${name}/cmd/#`, `fleet/${name}/config`, noticeTopic];
}

export function deviceState(name: string): { topic: string; payload: Buffer } {
  return { topic: `fleet/${name}/state`, payload: Buffer.alloc(100, name) };
}

/**
 * Writes the fleet as a file for `godwit store import`.
 * @param newcomers the number of further devices, which have only a user
 * @param isOwn selects the client identifiers and retained topics of one home; all users are written
 */
export function writeFleet(
  file: string,
  devices: number,
  newcomers: number = 0,
  isOwn: (key: string) => boolean = () => true,
): Promise<void> {
  return pipeline(function* () {
    yield lines({ archive: 'godwit', version: 1 }, user(backendName));
    for (let index = 0; index < devices + newcomers; index += 1) {
      const name = deviceName(index);
      const records = index < devices ? afterVisit(name) : [];
      yield lines(user(name), ...records.filter(({ topic = name }) => isOwn(topic)));
    }
  }, createWriteStream(file));
}

function lines(...records: readonly object[]): string {
  return records.map(record => `${JSON.stringify(record)}\n`).join('');
}

function user(name: string): object {
  // A generated password gets this fast kind of hash.
  const salt = name.padStart(12).slice(-12);
  const digest = hash('sha512', fleetPassword + salt, 'base64');
  const value = JSON.stringify({ hash: `$6$${btoa(salt)}$${digest}`, groups: ['fleet'] });
  return { kind: 'user', key: name, value };
}

/** The records that a device leaves behind when it has connected once. */
function afterVisit(clientId: string): { topic?: string; [field: string]: unknown }[] {
  const { topic, payload } = deviceState(clientId);
  const nowMs = systemClock.wallMs();
  const presence = {
    ...{ online: false, clientid: clientId, username: clientId, ipaddress: '127.0.0.1' },
    ...{ proto_ver: 4, keepalive: 60, clean_start: false, connected_at: nowMs },
    ...{ ts: nowMs, disconnected_at: nowMs, reason: 'normal' },
  };
  return [
    { kind: 'session', clientId, owner: clientId, expirySeconds: 0xffffffff },
    ...deviceFilters(clientId).map(filter => ({ kind: 'subscription', clientId, filter, qos: 1 })),
    { kind: 'retained', topic, qos: 1, payload: payload.toString('base64') },
    {
      kind: 'retained',
      topic: `$presence/${clientId}`,
      qos: 1,
      payload: btoa(JSON.stringify(presence)),
      properties: { messageExpiryInterval: presenceSeconds },
      expiresAtMs: nowMs + 1000 * presenceSeconds,
    },
  ];
}
