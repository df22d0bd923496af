/** The schema of the table `[cluster]`. */
import { z } from 'zod';
import {
  type ClusterConfig,
  clusterHomesMax,
  defaultRebalanceSeconds,
  defaultStandbys,
} from '../cluster-config.ts';
import { pathLengthMax } from '../config.ts';

const name = z.string().min(1).max(63);
const address = z.string().min(1).max(300);
const file = z.string().min(1).max(pathLengthMax).optional();

export const cluster: z.ZodOptional<z.ZodType<ClusterConfig>> = z
  .strictObject({
    name: name.describe('Name of the cluster: lower-case letters, digits and hyphens.'),
    node: name.describe('Name of this node, unique in the cluster and the same after a restart.'),
    servers: z
      .array(address)
      .max(5)
      .default([])
      .describe(
        'Your own 3 or 5 log servers (NATS with JetStream), each as `nats://host:port`. Without ' +
          'them, the node runs one itself, and `godwit cluster init` or `join` sets it up.',
      ),
    monitors: z
      .array(address)
      .min(1)
      .max(5)
      .default(['http://127.0.0.1:8222'])
      .describe(
        'With `servers`: monitoring ports of the log servers whose settings and free space this node checks. ' +
          'Every log server needs a node that checks it.',
      ),
    trustServers: z
      .boolean()
      .default(false)
      .describe(
        'Skips the checks at `monitors`. You then vouch that the log servers sync before they ' +
          'answer, keep their data, and never run out of space.',
      ),
    link: address.describe(
      '`host:port` at which this node listens for the other nodes. Without `servers`, it also uses the next four ports.',
    ),
    ca: file.describe(
      'PEM file of the authorities that sign nodes and log servers, and nothing else. ' +
        'Required with `servers`, unless those and `link` are all loopback addresses.',
    ),
    cert: file.describe("PEM file of this node's certificate, with `node` as a DNS name."),
    key: file.describe('PEM file of the key of `cert`.'),
    takeoverSeconds: z
      .int()
      .min(4)
      .max(60)
      .default(5)
      .describe('How long the home (the active node) may be silent before another takes over.'),
    willGraceSeconds: z
      .int()
      .min(0)
      .max(3600)
      .default(0)
      .describe(
        'How long wills wait for clients that the cluster has disconnected: by a takeover, a stop, a ' +
          'drain, a move of shares or the loss of a node.',
      ),
    homes: z
      .int()
      .min(1)
      .max(clusterHomesMax)
      .optional()
      .describe(
        'Number of homes (brokers that divide the sessions). Default: one for each node; with ' +
          '`servers`, 1. ' +
          'A changed value applies once all running nodes have it.',
      ),
    standbys: z
      .int()
      .min(1)
      .max(63)
      .optional()
      .describe(
        `With several homes, how many other nodes keep a copy of each. Default: ${defaultStandbys}.`,
      ),
    rebalanceSeconds: z
      .int()
      .min(0)
      .max(86_400)
      .optional()
      .describe(
        'How long this node must be healthy before busier nodes hand homes over to it; ' +
          `0: never. Default: ${defaultRebalanceSeconds}.`,
      ),
  })
  .optional()
  .describe('Makes this server a node of a cluster. Without this table it runs alone.');
