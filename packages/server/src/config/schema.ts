/** The schema of the configuration: its keys, types, defaults and bounds, and what each means. */

import {
  ackLevels,
  type BanRequest,
  banKinds,
  defaultFeatures,
  defaultLimits,
  type Features,
  type Limits,
  limitRanges,
  publishRatePolicies,
  queueFullPolicies,
  sessionTakeovers,
  sharedStrategyNames,
} from '@godwit/broker';
import { z } from 'zod';
import {
  type AttributeConfig,
  attributeOrigins,
  type Config,
  defaultConfig,
  defaultSyncIntervalMs,
  pathLengthMax,
} from './config.ts';
import { admin } from './sections/admin-schema.ts';
import { authenticator, file } from './sections/authenticator-schema.ts';
import { clientLimits } from './sections/client-limit-schema.ts';
import { cluster } from './sections/cluster-schema.ts';
import { flows, remotes } from './sections/flow-schema.ts';
import { listener } from './sections/listener-schema.ts';
import { schemas } from './sections/payload-schema.ts';
import { presence } from './sections/presence-schema.ts';
import { sparkplug } from './sections/sparkplug-schema.ts';
import { queues, streams } from './sections/stream-schema.ts';
import { threads } from './sections/threads-schema.ts';
import { topics } from './sections/topic-schema.ts';

const listenersMax = 64;
const ackRulesMax = 1024;
const authenticatorsMax = 16;
const bansMax = 10_000;
const attributesMax = 64;
const referenceLengthMax = 4096;
const urlLengthMax = 2048;
const valueLengthMax = 65_535;

const auth = z
  .strictObject({
    allowAnonymous: z
      .enum(['loopback', 'always', 'never'])
      .optional()
      .describe(
        'Who may connect without authenticating: clients on this machine (`loopback`), ' +
          'everybody (`always`), or nobody (`never`). Others are refused with 0x87. Default: ' +
          '`never` with authenticators, `loopback` without. With authenticators, a client that ' +
          'sends a user name or password must authenticate; without, it may use any name.',
      ),
    sessionTakeover: z
      .enum(sessionTakeovers)
      .default(defaultConfig.auth.sessionTakeover)
      .describe(
        'Who may take over an existing session: only the user who owns it (others are refused ' +
          'with 0x85, `connectsRefusedOwner`), or any client that may connect. Sessions of ' +
          'anonymous clients are open to all.',
      ),
    clientIds: z
      .enum(['any', 'own'])
      .default(defaultConfig.auth.clientIds)
      .describe(
        'The client identifiers that an authenticated user may use: `any`, or only its `own`, ' +
          'which are the user name and anything that starts with the user name and `/`. Others ' +
          'are refused with 0x87, so nobody can take the identifier of an offline user.',
      ),
    timeoutMs: z
      .int()
      .min(100)
      .max(60_000)
      .default(defaultConfig.auth.timeoutMs)
      .describe('Milliseconds after which an authenticator counts as failed.'),
    checksMax: z
      .int()
      .min(1)
      .max(64)
      .default(defaultConfig.auth.checksMax)
      .describe(
        'Maximum concurrent password checks. Each argon2id check needs its own memory, 19 MiB ' +
          'by default.',
      ),
    checksWaitingMax: z
      .int()
      .min(0)
      .max(1_000_000)
      .default(defaultConfig.auth.checksWaitingMax)
      .describe(
        'Maximum clients waiting for a password check; addresses take turns. At the limit, a ' +
          'new client replaces one from an address with more waiting clients, or else is ' +
          'refused with 0x89, server busy.',
      ),
  })
  .prefault({})
  .describe('Who may connect.');

const acl = z
  .strictObject({
    file: file
      .optional()
      .describe('File of rules, in TOML; see the guide to authorization. Read again on SIGHUP.'),
    mosquittoFile: file
      .optional()
      .describe('Instead of `file`: an `acl_file` in Mosquitto’s format.'),
    store: z
      .union([z.boolean(), z.enum(['users'])])
      .optional()
      .describe(
        'Uses the stored rule sets beside `file`, and refuses all that no rule allows. With ' +
          '`"users"` that holds only for stored users, and other clients may do everything.',
      ),
  })
  .prefault({})
  .describe(
    'What clients may do. Without rules they may do everything; with some, what those allow.',
  );

const attribute: z.ZodType<AttributeConfig> = z.strictObject({
  name: z
    .string()
    .min(1)
    .max(255)
    .describe('The attribute’s name, such as `site` or `preferred.language`.'),
  from: z
    .enum(attributeOrigins)
    .optional()
    .describe(
      'The attribute’s source when a client connects: a user property of CONNECT (ignored ' +
        'by access rules), a part of the certificate’s subject, or a value from a token or ' +
        'service. If not given, only the HTTP API sets the attribute.',
    ),
  key: z
    .string()
    .min(1)
    .max(255)
    .optional()
    .describe('The name in the source, such as `OU` of a subject. Default: `name`.'),
  indexed: z
    .boolean()
    .default(false)
    .describe('Indexes the attribute, so that a search by value need not scan all clients.'),
});

const log = z
  .strictObject({
    level: z
      .enum(['debug', 'info', 'warn', 'error', 'silent'])
      .default(defaultConfig.log.level)
      .describe('The lowest level logged. `debug` logs every connection and subscription.'),
    format: z
      .enum(['pretty', 'json'])
      .default(defaultConfig.log.format)
      .describe('`pretty` is for people, `json` is one object a line.'),
  })
  .prefault({})
  .describe('The log, written to standard error.');

const delivery = z
  .strictObject({
    sharedStrategy: z
      .enum(sharedStrategyNames)
      .default(defaultConfig.delivery.sharedStrategy)
      .describe(
        'Which member of a shared subscription gets a message: each in turn, the one with the ' +
          'fewest unacknowledged and queued messages, one fixed member per publisher, or one ' +
          'fixed member per topic.',
      ),
    queueFullPolicy: z
      .enum(queueFullPolicies)
      .default(defaultConfig.delivery.queueFullPolicy)
      .describe(
        'What happens to a QoS 1 or 2 message when a session’s queue is full: the session ' +
          'drops the new message, or drops its oldest, or the publisher is refused with 0x97 ' +
          '(before 5.0 it waits for room). Counted in `messagesDroppedQueueFull`.',
      ),
    queueQos0: z
      .boolean()
      .optional()
      .describe('Also queues QoS 0 messages for sessions whose client is offline. Default: false.'),
    publishRatePolicy: z
      .enum(publishRatePolicies)
      .default(defaultConfig.delivery.publishRatePolicy)
      .describe(
        'What happens to a client that publishes faster than `limits.publishMessagesPerSecond` and ' +
          '`limits.publishBytesPerSecond` allow: it is read no faster than that, or its messages ' +
          'are refused.',
      ),
    checkPayloadFormat: z
      .boolean()
      .default(defaultConfig.delivery.checkPayloadFormat)
      .describe(
        'Validates payloads that are marked as UTF-8. An invalid message is dropped and its ' +
          'publisher gets 0x99 (`payloadsInvalid`).',
      ),
  })
  .prefault({})
  .describe('How messages are passed on.');

const storage = z
  .strictObject({
    dataDir: z
      .string()
      .min(1)
      .max(pathLengthMax)
      .optional()
      .describe(
        'The folder for durable data. It is created if missing and used by one server at a ' +
          'time. Without it, all data is in memory and is lost when the server stops.',
      ),
    ack: z
      .enum(ackLevels)
      .default(defaultConfig.storage.ack)
      .describe(
        'When a message that must be stored (for a durable session, or as retained) is ' +
          'acknowledged. `disk`: once it is on disk, so it survives a crash and a power cut. ' +
          '`memory`: without waiting for the write. Other messages never wait. `quorum` needs a ' +
          'cluster, where `disk` means the same: the message is on the disks of a majority of ' +
          'the log servers.',
      ),
    ackRules: z
      .array(
        z.strictObject({
          filter: z.string().min(1).max(65_535).describe('Topics that the rule is for.'),
          ack: z.enum(ackLevels).describe('The acknowledgement level for these topics.'),
        }),
      )
      .max(ackRulesMax)
      .default([])
      .describe('Overrides `ack` by topic, on every listener. The first matching rule applies.'),
    bytesMax: z
      .int()
      .min(512 * 1024 ** 2)
      .max(Number.MAX_SAFE_INTEGER)
      .default(defaultConfig.storage.bytesMax)
      .describe(
        'Maximum bytes of messages queued on disk for all sessions; a message for several ' +
          'sessions counts once. The files may take twice as much. At the limit, or on a full ' +
          'disk, a message that must be stored is refused with 0x97 until there is room again ' +
          '(`messagesDroppedStorageFull`; a publisher before 5.0 waits).',
      ),
    cacheBytesMax: z
      .int()
      .min(1024 ** 2)
      .max(Number.MAX_SAFE_INTEGER)
      .default(defaultConfig.storage.cacheBytesMax)
      .describe('Bytes of cache for recently written or read messages.'),
    syncIntervalMs: z
      .int()
      .min(0)
      .max(3_600_000)
      .optional()
      .describe(
        'Milliseconds for which writes that nobody waits for are collected, so that they share a ' +
          'disk sync: retained messages with QoS 0 or `ack = "memory"`. A crash loses at most ' +
          `this much of them. 0 writes each at once, as a cluster does. Default: ${defaultSyncIntervalMs}.`,
      ),
  })
  .prefault({})
  .describe('Durable storage and acknowledgement levels.');

const ban: z.ZodType<BanRequest> = z.strictObject({
  kind: z.enum(banKinds).describe('What is banned.'),
  value: z
    .string()
    .min(1)
    .max(valueLengthMax)
    .describe('A client identifier, a user name, or an address or a network as `10.0.0.0/8`.'),
  seconds: z
    .int()
    .min(1)
    .max(0xffffffff)
    .optional()
    .describe('Duration, counted from the start of the server. Default: permanent.'),
  reason: z
    .string()
    .min(1)
    .max(1024)
    .optional()
    .describe('A note for operators; not sent to clients.'),
});

const sys = z
  .strictObject({
    intervalSeconds: z
      .int()
      .min(0)
      .max(86_400)
      .default(defaultConfig.sys.intervalSeconds)
      .describe(
        'Seconds between updates of `$SYS/broker/…`. Changed values are published as retained ' +
          'messages. 0 turns these topics off.',
      ),
    alarms: z
      .boolean()
      .optional()
      .describe(
        'Publishes each raised and cleared alarm to `$SYS/alarms`. Needs the admin listener. Off if not given.',
      ),
  })
  .prefault({})
  .describe('Broker statistics over MQTT, under the same topics as in Mosquitto.');

const telemetry = z
  .strictObject({
    endpoint: z
      .url({ protocol: /^https?$/ })
      .max(urlLengthMax)
      .optional()
      .describe(
        'The collector that spans are sent to by OTLP over HTTP, as `http://127.0.0.1:4318`. If not ' +
          'given, there are none. Needs the package `@godwit/telemetry`.',
      ),
    serviceName: z
      .string()
      .min(1)
      .max(255)
      .default(defaultConfig.telemetry.serviceName)
      .describe('The `service.name` of the spans.'),
  })
  .prefault({})
  .describe('OpenTelemetry spans for messages that carry a trace context.');

const shutdown = z
  .strictObject({
    notify: z
      .boolean()
      .default(true)
      .describe(
        'Whether clients of MQTT 5.0 get a DISCONNECT when the server stops. With `false` the ' +
          'server only closes their connections, as Mosquitto does, and sends no `serverReference`. ' +
          'Some clients, such as `mosquitto_sub` 2.0.11, do not reconnect after a DISCONNECT.',
      ),
    serverReference: z
      .string()
      .min(1)
      .max(referenceLengthMax)
      .optional()
      .describe(
        'The server that clients should use when this one stops, such as ' +
          '`broker2.example:1883`; separate several with spaces. MQTT 5.0 clients get it with ' +
          '0x9C, use another server. If not given, they get 0x8B, server shutting down.',
      ),
  })
  .prefault({})
  .describe('How the server shuts down. `limits.closeGraceMs` limits the time.');

const featureEntries = Object.entries(defaultFeatures).map(([name, isOn]) => [
  name,
  z.boolean().default(isOn),
]);

const features = z
  .strictObject(Object.fromEntries(featureEntries))
  .prefault({})
  .describe(
    'The MQTT features that clients may use. CONNACK announces disabled features.',
  ) as unknown as z.ZodType<Features>;

const limitEntries = Object.entries(limitRanges).map(([name, [min, max]]) => [
  name,
  z
    .int()
    .min(min)
    .max(max)
    .default(defaultLimits[name as keyof Limits]),
]);

const limits = z
  .strictObject(Object.fromEntries(limitEntries))
  .prefault({})
  .describe('Limits, and what happens when each is reached.') as unknown as z.ZodType<Limits>;

export const configSchema: z.ZodType<Config> = z.strictObject({
  listeners: z
    .array(listener)
    .min(1)
    .max(listenersMax)
    .prefault([{}])
    .describe('Where clients connect.'),
  bans: z
    .array(ban)
    .min(0)
    .max(bansMax)
    .default([])
    .describe('Banned clients. They are refused with 0x8A before authentication.'),
  auth,
  authenticators: z
    .array(authenticator)
    .min(0)
    .max(authenticatorsMax)
    .default([])
    .describe(
      'How clients authenticate. Authenticators are asked in order; each accepts the ' +
        'client, refuses it, or passes it on. A client that none knows is refused with 0x86.',
    ),
  acl,
  attributes: z
    .array(attribute)
    .min(0)
    .max(attributesMax)
    .default([])
    .describe('Client attributes, which are stored with the sessions.'),
  log,
  delivery,
  storage,
  threads,
  cluster,
  remotes,
  flows,
  streams,
  queues,
  admin,
  sys,
  telemetry,
  shutdown,
  features,
  limits,
  clientLimits,
  topics,
  presence,
  sparkplug,
  schemas,
});
