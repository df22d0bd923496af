/** The schema of remotes and flows. */
import type { FlowsSettings } from '@godwit/flows';
import { z } from 'zod';
import { pathLengthMax } from '../config.ts';

export const flowsMax = 64;
const text = z.string().min(1).max(8192);
const file = z.string().min(1).max(pathLengthMax).optional();

const headers = z.record(z.string(), text.meta({ secret: true })).optional();

const remote = z.strictObject({
  url: text.describe(
    'The kind of remote and its servers, which are tried in turn: `kafka://a.example:9092,b.example:9092`.',
  ),
  username: text.optional().describe('The user name; it may also stand in `url`.'),
  password: text
    .optional()
    .meta({ secret: true })
    .describe('The password, or without a user name a token. Set it through the environment.'),
  passwordFile: file.describe('A file with the password. All files are read for each connection.'),
  bearerFile: file.describe('A file with a bearer token.'),
  clientId: text
    .optional()
    .describe('MQTT: the start of the client identifier. The default differs for each broker.'),
  ca: file.describe('A PEM file with the certificate authorities to trust.'),
  cert: file.describe('A PEM file with the client certificate.'),
  key: file.describe('A PEM file with the private key of `cert`.'),
  headers: headers.describe(
    'HTTP: headers of every request. `{password}` in a value stands for the password.',
  ),
  stateTopic: text
    .optional()
    .describe(
      'A retained topic of this broker: 1 while all flows of the remote are connected, else 0.',
    ),
});

const flow = z.strictObject({
  name: text.describe('Identifies the flow and its waiting messages: `[a-z][a-z0-9_-]{0,31}`.'),
  from: text.describe('A topic filter of this broker, or `REMOTE:PLACE`.'),
  to: text.describe('A topic of this broker, or `REMOTE:PLACE`. Expressions stand in braces.'),
  decode: z
    .enum(['sparkplug', 'protobuf'])
    .optional()
    .describe(
      'Decodes the payload for the expressions. With `sparkplug`, each metric is a record of its own.',
    ),
  rebirth: z
    .boolean()
    .optional()
    .describe(
      'Sparkplug: asks a node with unknown metrics for a new birth, at most once a minute. Off by default.',
    ),
  proto: file.describe(
    'Protobuf: the `.proto` file. A stored flow may only name one that a flow of this file names.',
  ),
  type: text.optional().describe('Protobuf: the full name of the message, as `plant.Reading`.'),
  each: text
    .optional()
    .describe(
      'An expression for a list or an object. Each `item` of it becomes a record of its own.',
    ),
  when: text.optional().describe('A condition. Without it every message is sent.'),
  payload: text
    .optional()
    .describe('An expression for the payload. Without it the payload is unchanged.'),
  key: text
    .optional()
    .describe('An expression; the topic by default. Messages with the same key stay in order.'),
  changed: text
    .optional()
    .describe(
      "An expression. A message is sent only if the value differs from its key's last one.",
    ),
  everySeconds: z
    .int()
    .min(1)
    .max(31_536_000)
    .optional()
    .describe('Sends only the first message of each key in this interval.'),
  retain: z
    .boolean()
    .optional()
    .describe('To a topic: sets or clears the retain flag. By default it is passed on.'),
  unknownFields: z
    .enum(['refuse', 'ignore'])
    .optional()
    .describe(
      'To a table: a field without a column makes a dead letter (`refuse`, the default), or is left out.',
    ),
  existingRows: z
    .enum(['refuse', 'skip'])
    .optional()
    .describe(
      'To a table: a row whose unique key exists makes a dead letter (`refuse`, the default), or is left out.',
    ),
  method: z
    .enum(['POST', 'PUT', 'PATCH', 'DELETE', 'GET'])
    .optional()
    .describe('To HTTP: the method; `POST` by default.'),
  headers: headers.describe("To HTTP: headers beside the remote's."),
  batch: z
    .enum(['none', 'lines', 'array'])
    .optional()
    .describe(
      'To HTTP: sends many records in one request, as lines or as a JSON array; `none` by default.',
    ),
  bytesMax: z
    .int()
    .min(1024)
    .max(2 ** 40)
    .default(1024 ** 3)
    .describe('Upper bound on the waiting messages and dead letters on the disk.'),
  whenFull: z
    .enum(['drop-oldest', 'refuse'])
    .default('drop-oldest')
    .describe(
      'What happens at `bytesMax`. With `refuse`, MQTT 5 publishers get 0x97 and older ones wait. ' +
        'A flow from a remote always stops reading instead.',
    ),
});

export const remotes: z.ZodOptional<z.ZodType<FlowsSettings['remotes']>> = z
  .record(z.string(), remote)
  .optional()
  .describe('A system outside the broker that flows read from or write to.');

export const flows: z.ZodOptional<z.ZodType<FlowsSettings['flows']>> = z
  .array(flow)
  .min(0)
  .max(flowsMax)
  .optional()
  .describe('Flows carry messages between topics and remotes. They need `storage.dataDir`.');
