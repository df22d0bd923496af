/** `godwit pub`: publishes one message, or one for each line of standard input. */
import { readFile } from 'node:fs/promises';
import { buffer } from 'node:stream/consumers';
import type { Client, PublishInit } from '@godwit/client';
import { isValidTopicName, type QoS } from '@godwit/protocol';
import { type Clock, systemClock } from '@godwit/runtime';
import { Command } from 'commander';
import {
  addConnectionOptions,
  type ConnectionValues,
  connecting,
} from '../arguments/connection-options.ts';
import { integer, qos, secondsToMs } from '../arguments/numbers.ts';
import { explainingBan } from '../ban-query.ts';
import type { CliCommand } from '../cli-command.ts';
import { debugTo } from '../debug.ts';
import { ExitCode } from '../exit-code.ts';
import { lineBatchesOf } from '../lines.ts';
import { type ReconnectValues, reconnectingClient } from '../reconnection.ts';
import { UsageError, unreadableFile } from '../usage-error.ts';

interface Values extends ConnectionValues, ReconnectValues {
  readonly topic?: string;
  readonly message?: string;
  readonly file?: string;
  readonly stdinLine?: boolean;
  readonly stdinFile?: boolean;
  readonly nullMessage?: boolean;
  readonly qos: QoS;
  readonly retain?: boolean;
  readonly repeat: number;
  readonly repeatDelay: number;
}

/** Lines published and not yet acknowledged. */
const linesInflightMax = 1_000;
const repeatMax = 1_000_000_000;

export function pubCommand(): CliCommand {
  const parser = addConnectionOptions(
    new Command('godwit pub')
      .usage('-t <topic> (-m <text> | -f <file> | -l | -s | -n) [options]')
      .description('Publishes messages.')
      .option('-t, --topic <topic>', 'topic to publish to')
      .option('-m, --message <text>', 'the payload')
      .option('-f, --file <file>', 'the payload is in this file')
      .option('-l, --stdin-line', 'each line of standard input is a message')
      .option('--no-reconnect', 'with -l: exit when the connection is lost')
      .option('-s, --stdin-file', 'all of standard input is the payload')
      .option('-n, --null-message', 'an empty payload')
      .option('-q, --qos <qos>', '0, 1 or 2', qos, 0)
      .option('-r, --retain', 'retain the message for later subscribers')
      .option('--repeat <count>', 'number of times to publish', integer(1, repeatMax), 1)
      .option('--repeat-delay <seconds>', 'delay between repeats', secondsToMs, 0),
  );
  return { parser, run: () => publish(parser.opts<Values>(), systemClock) };
}

async function publish(values: Values, clock: Clock): Promise<number> {
  const { url, options, closing } = connecting(values);
  const topic = values.topic ?? values.url?.topic;
  if (topic === undefined) throw new UsageError('no topic; expected -t, or one in -L');
  if (!isValidTopicName(topic))
    throw new UsageError(
      `cannot publish to ${JSON.stringify(topic)}; -t needs a topic without + and #, which are for subscribing`,
    );
  const { qos, retain } = values;
  const init: PublishInit = { qos, retain, ...values.property?.publish };
  const payload = await payloadOf(values);
  if (retain && values.stdinFile && payload?.length === 0 && !values.quiet) {
    process.stderr.write(
      'warning: the input is empty, so this deletes the retained message; use -n if you mean that\n',
    );
  }
  const debug = debugTo(values.debug === true ? process.stderr : undefined);
  const reconnect = values.reconnect && payload === undefined;
  const client = reconnectingClient('godwit pub', url, options, { ...values, reconnect });
  try {
    await explainingBan(client, client.ready(), url, options);
    debug.connected(client);
    const send = (bytes: Uint8Array): Promise<unknown> => {
      const sent = client.publish(topic, bytes, init);
      return values.debug ? sent.then(result => debug.published(topic, bytes, result)) : sent;
    };
    if (payload === undefined) await publishLines(process.stdin, client, send);
    else await publishRepeatedly(values, clock, () => send(payload));
    await client.close({ drain: true, ...closing });
  } finally {
    await client.close();
  }
  return ExitCode.success;
}

/** Reads the payload. Returns undefined if each line of standard input is a message. */
async function payloadOf(values: Values): Promise<Uint8Array | undefined> {
  const { message, file, stdinLine = false, stdinFile = false, nullMessage = false } = values;
  const given = [message !== undefined, file !== undefined, stdinLine, stdinFile, nullMessage];
  if (given.filter(Boolean).length !== 1) {
    throw new UsageError('no message; expected one of -m, -f, -l, -s and -n');
  }
  if (message !== undefined) return Buffer.from(message);
  if (file !== undefined) return fileContent(file);
  if (stdinFile) return buffer(process.stdin);
  return nullMessage ? new Uint8Array(0) : undefined;
}

async function fileContent(file: string): Promise<Uint8Array> {
  try {
    return await readFile(file);
  } catch (error) {
    throw unreadableFile('-f', file, error);
  }
}

async function publishRepeatedly(
  { repeat, repeatDelay }: Values,
  clock: Clock,
  send: () => Promise<unknown>,
): Promise<void> {
  for (let count = 1; count <= repeat; count++) {
    await send();
    if (count < repeat && repeatDelay > 0) {
      await new Promise<void>(resolve => clock.after(repeatDelay, resolve));
    }
  }
}

/** Publishes as fast as the server acknowledges; ends with the input or when the client gives up. */
async function publishLines(
  input: NodeJS.ReadStream,
  client: Client,
  send: (line: Uint8Array) => Promise<unknown>,
): Promise<void> {
  let [open, wake] = [0, (): void => {}];
  let failure: { readonly error: unknown } | undefined;
  const onSent = (): void => {
    open -= 1;
    wake();
  };
  const onFailed = (error: unknown): void => {
    failure ??= { error };
    onSent();
  };
  const waitUntilOpen = async (count: number): Promise<void> => {
    while (open > count && failure === undefined) {
      await new Promise<void>(resolve => {
        wake = resolve;
      });
    }
    if (failure !== undefined) throw failure.error;
  };
  void client.closed.then(error => {
    if (error === undefined) return;
    onFailed(error);
    // End the input, or the loop below would see the error only after another line.
    input.destroy(error);
  });
  try {
    for await (const lines of lineBatchesOf(input)) {
      for (const line of lines) {
        open += 1;
        send(line).then(onSent, onFailed);
        if (open >= linesInflightMax) await waitUntilOpen(linesInflightMax - 1);
      }
    }
    await waitUntilOpen(0);
  } finally {
    input.destroy();
  }
}
