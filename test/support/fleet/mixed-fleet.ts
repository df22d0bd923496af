/** Devices on five client libraries, each with its library's defaults. They read `own/NAME` and `news`. */
import { join } from 'node:path';
import dropIn from '@godwit/client/mqttjs';
import { createClient } from '@godwit/client/node';
import type { Fixture } from '@godwit/testkit/fixture';
import { Program } from '@godwit/testkit/program';
import mqtt from 'mqtt';
import { mosquittoClients } from '../mosquitto-clients.ts';
import { Paho } from '../paho.ts';

const libraries = ['godwit', 'dropin', 'mqttjs', 'paho', 'mosquitto'] as const;

export const fleetMissing = mosquittoClients.missing || new Paho().missing;

/** The names of `count` devices on each library. A name is both user name and client identifier. */
export function deviceNames(count: number): string[] {
  return libraries.flatMap(library => Array.from({ length: count }, (_, at) => `${library}-${at}`));
}

/** Starts the devices. @returns a live map of the refusal or final error that each device has been told */
export function startFleet(
  fixture: Fixture,
  port: string,
  names: readonly string[],
  password: string,
): Map<string, string> {
  const told = new Map<string, string>();
  const url = `mqtt://127.0.0.1:${port}`;
  const on = (library: (typeof libraries)[number]) =>
    names.filter(name => name.startsWith(library));
  for (const name of on('godwit')) {
    const client = fixture.own(
      createClient(url, { clientId: name, credentials: { username: name, password } }),
    );
    client.on('warning', () => {});
    client.subscribe([`own/${name}`, 'news']).catch(() => {});
    void client.closed.then(error => told.set(name, `${error?.message}`));
  }
  for (const name of [...on('dropin'), ...on('mqttjs')]) {
    const { connect } = name.startsWith('mqttjs') ? mqtt : (dropIn as unknown as typeof mqtt);
    fixture
      .own(connect(url, { clientId: name, username: name, password }), one => one.end(true))
      .on('error', ({ message }) => message.includes('refused:') && told.set(name, message))
      .subscribe([`own/${name}`, 'news']);
  }
  for (const name of on('mosquitto')) {
    const args = `-h 127.0.0.1 -p ${port} -i ${name} -u ${name} -P ${password} -t own/${name} -t news`;
    void fixture
      .spawn('mosquitto_sub', args.split(' '))
      .outcome.then(({ stderr }) => told.set(name, stderr));
  }
  const args = ['-u', join(import.meta.dirname, 'mixed-fleet.py'), port, password, ...on('paho')];
  const onLine = (line: string): boolean => Boolean(told.set(line.split(' ')[0], line));
  fixture.own(new Program('/usr/bin/python3', args, { onLine }), one => one.stop());
  return told;
}
