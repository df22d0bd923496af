/** The status of the cluster that this server is a node of. */
import { z } from 'zod';
import type { ClusterStatus } from '../cluster-view.ts';
import { type Route, route } from '../http/route.ts';

const ifItDies = z.string().nullable().describe('What its death would cause; null if it is down.');

const node = z.object({
  name: z.string(),
  role: z
    .enum(['home', 'door', 'starting', 'down'])
    .describe('The home is the active node; a door is a gateway node.'),
  isServing: z.boolean().describe('Whether clients that connect to it are served.'),
  canTakeOver: z.boolean().describe('Whether it is a door with a complete copy of the data.'),
  link: z.string().nullable(),
  version: z.string().nullable(),
  lagRecords: z.int().nullable().describe('Log records that its copy lacks, sampled each second.'),
  ifItDies,
});

const server = z.object({
  url: z.string(),
  name: z.string(),
  version: z.string(),
  state: z.enum(['up', 'slow', 'behind', 'down']),
  isLeader: z.boolean().describe('Whether it leads one of the logs.'),
  roomBytes: z.number().nullable().describe('Free space; null if no node checks this server.'),
  ifItDies,
});

const status: z.ZodType<ClusterStatus> = z.object({
  name: z.string(),
  node: z.string().describe('The node that answers.'),
  home: z.string().nullable().describe('The active node.'),
  hasQuorum: z.boolean(),
  nodes: z.array(node),
  servers: z.array(server).describe('The log servers.'),
  problems: z.array(z.string()).describe('Empty when the cluster would survive any one death.'),
});

export const clusterRoutes: readonly Route[] = [
  route({
    method: 'get',
    path: '/cluster',
    summary: 'The nodes and log servers of the cluster; null for a server that runs alone.',
    scope: 'read',
    answer: status.nullable(),
    run: (_, { cluster }) => cluster?.status() ?? null,
  }),
];
