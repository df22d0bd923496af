/** `godwit sub`: subscribes, and prints what arrives. */

import type { Client, Message } from '@godwit/client';
import { parseTopicFilter, type QoS, reasonCodeName } from '@godwit/protocol';
import { type Clock, systemClock } from '@godwit/runtime';
import { Command, Option } from 'commander';
import { append } from '../arguments/append.ts';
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
import { formatterOf, type OutputValues } from '../format/formatter.ts';
import { type ReconnectValues, reconnectingClient } from '../reconnection.ts';
import { onStopSignals } from '../stop-signals.ts';
import { UsageError } from '../usage-error.ts';
import type { DecodeValues, Decoding } from './sub-decoding.ts';
import { Losses } from './sub-losses.ts';
import { Printer } from './sub-printer.ts';
import { RetainedRemover } from './sub-remover.ts';

interface Values extends ConnectionValues, DecodeValues, OutputValues, ReconnectValues {
  readonly topic?: readonly string[];
  readonly unsubscribe?: readonly string[];
  readonly filterOut?: readonly string[];
  readonly qos: QoS;
  readonly count?: number;
  readonly timeout?: number;
  readonly exitSubscribed?: boolean;
  readonly skipRetained?: boolean;
  readonly retainedOnly?: boolean;
  readonly retainAsPublished?: boolean;
  readonly removeRetained?: boolean;
}

const countMax = 2 ** 53 - 1;

export function subCommand(): CliCommand {
  const parser = addConnectionOptions(
    new Command('godwit sub')
      .usage('-t <filter> [options]')
      .description('Subscribes, and prints what arrives.')
      .option('-t, --topic <filter>', 'what to subscribe to; repeatable', append)
      .option('-U, --unsubscribe <filter>', 'what to unsubscribe from; repeatable', append)
      .option('-T, --filter-out <filter>', 'what not to print; repeatable', append)
      .option('-q, --qos <qos>', 'highest QoS: 0, 1 or 2', qos, 0)
      .option('-C, --count <count>', 'exit after this many messages', integer(1, countMax))
      .option('-W, --timeout <seconds>', 'exit with code 27 after this time', secondsToMs)
      .option('-E, --exit-subscribed', 'exit when the server has answered')
      .option('--no-reconnect', 'exit when the connection is lost')
      .option('-R, --skip-retained', 'leave out retained messages')
      .option('--retained-only', 'exit at the first message that is not retained')
      .option('--remove-retained', 'remove each retained message that arrives, except those of -T')
      .option('--retain-as-published', 'keep the retain flag as it was published')
      .option('-v, --verbose', 'print the topic before the payload')
      .option('-F, --format <format>', "print in this format, as '%I %t %p'")
      .addOption(new Option('-o, --output <form>', 'one object a line').choices(['json']))
      .addOption(
        new Option('--decode <format>', 'print payloads as JSON').choices([
          'sparkplug',
          'protobuf',
        ]),
      )
      .option('--proto <file>', 'the .proto file for --decode protobuf')
      .option('--type <name>', 'the full name of the message in that file')
      .option('--pretty', 'JSON over several lines')
      .option('-N, --omit-newline', 'no newline after a message'),
  );
  return { parser, run: () => subscribe(parser.opts<Values>(), systemClock) };
}

async function subscribe(values: Values, clock: Clock): Promise<number> {
  const { url, options, closing } = connecting(values);
  const urlTopic = values.url?.topic;
  const filters = values.topic ?? (urlTopic === undefined ? [] : [urlTopic]);
  const { unsubscribe = [], timeout } = values;
  if (filters.length + unsubscribe.length === 0) {
    throw new UsageError('no topic; expected -t or -U, or a topic in -L');
  }
  const wrong = [...filters, ...unsubscribe].find(filter => parseTopicFilter(filter) === null);
  if (wrong !== undefined) {
    const advice = wrong.startsWith('$share/')
      ? `a shared one has a group's name and then a filter, as in -t '$share/workers/jobs/#'`
      : `+ stands for a whole level, and # for the last levels, as in -t 'house/+/lamp/#'`;
    throw new UsageError(`${JSON.stringify(wrong)} is not a topic filter; ${advice}`);
  }
  if (filters.some(isQueue) && (values.filterOut !== undefined || values.retainedOnly)) {
    throw new UsageError(
      '-T and --retained-only would finish jobs without showing them; "godwit ctl jobs" lists jobs without taking them',
    );
  }
  const format = formatterOf(values, clock);
  const decodes = (values.decode ?? values.proto ?? values.type) !== undefined;
  const decoding = decodes ? await (await import('./sub-decoding.ts')).decodingOf(values) : null;
  const print = (message: Message): Uint8Array => format(decoding?.decoded(message) ?? message);
  const client = reconnectingClient('godwit sub', url, options, values);
  const remover = values.removeRetained ? new RetainedRemover(client) : undefined;
  const close = async (): Promise<void> => {
    await remover?.finish();
    await client.close(closing);
  };
  let exitCode: number | undefined;
  const end = (code: number): void => {
    exitCode ??= code;
    void close();
  };
  const ignoreSignals = onStopSignals(
    () => end(ExitCode.success),
    () => process.exit(ExitCode.failure),
  );
  const printer = new Printer(
    process.stdout,
    { ...values, print, onRetained: topic => remover?.remove(topic) },
    () => end(ExitCode.success),
  );
  let timer: ReturnType<Clock['after']> | undefined;
  client.on('up', () => {
    if (timeout !== undefined) timer ??= clock.after(timeout, () => end(ExitCode.timedOut));
  });
  try {
    const receiving = receive(client, filters, unsubscribe, values, printer, decoding);
    await explainingBan(client, receiving, url, options);
  } catch (error) {
    if (exitCode === undefined) throw error;
  } finally {
    timer?.cancel();
    await close();
    ignoreSignals();
  }
  remover?.check();
  return exitCode ?? ExitCode.success;
}

/** Resolves when enough messages have arrived or the client is closed. */
async function receive(
  client: Client,
  filters: readonly string[],
  unsubscribe: readonly string[],
  values: Values,
  printer: Printer,
  decoding: Decoding | null,
): Promise<void> {
  const debug = debugTo(values.debug === true ? process.stderr : undefined);
  const losses = new Losses(values.quiet === true);
  losses.watch(client, values.disableCleanSession === true);
  // Also print messages from the session's earlier subscriptions.
  const enough = Promise.withResolvers<undefined>();
  client.on('unhandled', message => {
    const settle = (isLast: boolean): void => {
      if (isLast) enough.resolve(undefined);
    };
    losses.check(message);
    printer.take(message).then(settle, enough.reject);
  });
  // Further subscriptions would stay in a stored session, and a later run would print their messages.
  if (values.disableCleanSession !== true) await decoding?.prepare?.(client, filters);
  const { retainAsPublished } = values;
  let { qos } = values;
  let userProperties = values.property?.subscribe.userProperties;
  if (filters.some(isQueue)) {
    // A job that is sent with QoS 0 is gone, whether it is shown or not.
    qos ||= 1;
    if (client.protocolVersion === 5)
      userProperties = [...(userProperties ?? []), ['queue-concurrency', '1']];
  }
  const subscription =
    filters.length === 0
      ? undefined
      : await client.subscribe(filters, {
          qos,
          retainAsPublished,
          userProperties,
          whenFull: 'pause',
        });
  if (unsubscribe.length > 0) await client.unsubscribe(unsubscribe);
  debug.connected(client);
  for (const [filter, code] of subscription?.refused ?? []) {
    const message = `godwit sub: the server refused ${filter}: ${reasonCodeName(code)}\n`;
    if (values.quiet !== true) process.stderr.write(message);
  }
  for (const filter of subscription?.suspended ?? []) {
    const message = `godwit sub: no rule allows ${filter}, so nothing arrives there until one does; "godwit ctl explain" names the rule\n`;
    if (values.quiet !== true) process.stderr.write(message);
  }
  if (subscription !== undefined) debug.subscribed(subscription);
  if (values.exitSubscribed === true) return;
  const printing =
    subscription === undefined ? client.closed : printAll(subscription, printer, losses);
  const failure = await Promise.race([printing, enough.promise]);
  if (failure !== undefined) throw failure;
}

function isQueue(filter: string): boolean {
  return filter.startsWith('$queue/');
}

async function printAll(
  messages: AsyncIterable<Message>,
  printer: Printer,
  losses: Losses,
): Promise<undefined> {
  for await (const message of messages) {
    losses.check(message);
    const isLast = await printer.take(message);
    message.ack();
    if (isLast) return;
  }
}
