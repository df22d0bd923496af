/** The contract of the routes that stream server-sent events. `admin-app.ts` serves them. */
import { z } from 'zod';
import { mountPoint } from '../fields/tenant-field.ts';
import { home } from '../home-field.ts';
import { refusal } from '../refusal-routes.ts';
import { sample } from '../stats-routes.ts';
import { traceQuery } from './trace-events.ts';

const noQuery = z.object({});
const client = z.object({ home, clientId: z.string(), mountPoint });
const connection = client.extend({
  protocolVersion: z.int().describe('3 for 3.1, 4 for 3.1.1, 5 for 5.0.'),
  remoteAddress: z.string(),
  remotePort: z.int(),
});
const packet = client.extend({
  address: z.string(),
  packet: z
    .record(z.string(), z.unknown())
    .describe('Its `type` and fields. Passwords are hidden, and payloads are cut after 256 bytes.'),
});
const missed = z.object({
  home,
  count: z.int().describe('The events that a slow reader has lost.'),
});

/** Each stream needs the scope `read`. The data of every event also has the field `time`. */
export const eventRoutes = {
  'get /events': {
    summary: 'Streams what clients do.',
    query: noQuery,
    events: {
      connected: connection.extend({
        sessionPresent: z.boolean().describe('The client has resumed a session.'),
      }),
      disconnected: connection.extend({
        reasonCode: z.int().describe('The reason code of MQTT 5.'),
        byClient: z.boolean().describe('The client has sent DISCONNECT.'),
      }),
      subscribed: client.extend({ filter: z.string(), qos: z.int() }),
      unsubscribed: client.extend({ filter: z.string() }),
      refused: refusal,
      missed,
    },
  },
  'get /stats/live': {
    summary: 'Streams a sample of the statistics each second.',
    query: noQuery,
    events: { stats: sample, missed },
  },
  'get /trace': {
    summary:
      'Streams the packets that match all of `clientId`, `mountPoint`, `username`, `address` and `topic`, of which one is required. The audit log records it.',
    query: traceQuery,
    events: { received: packet, sent: packet, missed },
  },
};
