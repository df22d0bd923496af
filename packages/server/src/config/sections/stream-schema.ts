/** The schema of streams and work queues. */
import { type QueueOptions, queueDefaults, type StreamOptions } from '@godwit/broker';
import { z } from 'zod';

const name = z.string().min(1).max(32);
const filter = z.string().min(1).max(8192);
const bytesMax = z
  .int()
  .min(1024)
  .max(2 ** 42)
  .default(queueDefaults.bytesMax);

const stream = z.strictObject({
  name: name.describe('Clients subscribe to `$stream/NAME`: `[a-z][a-z0-9_-]{0,31}`.'),
  filter: filter.describe('The stream keeps the messages whose topics match this filter.'),
  keepSeconds: z
    .int()
    .min(1)
    .max(0xffff_ffff)
    .optional()
    .describe('Older messages are deleted. Without it only `bytesMax` applies.'),
  bytesMax: bytesMax.describe('Above this size on the disk, the oldest messages are deleted.'),
});

const queue = z.strictObject({
  name: name.describe('Workers subscribe to `$queue/NAME`: `[a-z][a-z0-9_-]{0,31}`.'),
  filter: filter.describe('Each message whose topic matches this filter is a job.'),
  inflightMax: z
    .int()
    .min(1)
    .max(4096)
    .default(queueDefaults.inflightMax)
    .describe('Upper bound on the unanswered jobs of each worker.'),
  ackSeconds: z
    .int()
    .min(1)
    .max(86_400)
    .default(queueDefaults.ackSeconds)
    .describe('An attempt fails if its worker has not answered in this time.'),
  attemptsMax: z
    .int()
    .min(1)
    .max(1_000_000)
    .default(queueDefaults.attemptsMax)
    .describe('After this many failed attempts a job becomes a dead letter.'),
  bytesMax: bytesMax.describe('Upper bound on the waiting jobs on the disk.'),
  whenFull: z
    .enum(['refuse', 'drop-oldest'])
    .default(queueDefaults.whenFull)
    .describe(
      'What happens at `bytesMax`. With `refuse`, MQTT 5 publishers get Quota exceeded, older ones wait, and QoS 0 is lost.',
    ),
});

export const streams: z.ZodOptional<z.ZodType<readonly StreamOptions[]>> = z
  .array(stream)
  .min(0)
  .max(64)
  .optional()
  .describe('A stream keeps messages for replay. It needs `storage.dataDir`.');

export const queues: z.ZodOptional<z.ZodType<readonly QueueOptions[]>> = z
  .array(queue)
  .min(0)
  .max(64)
  .optional()
  .describe(
    'A work queue gives each message to one worker until it succeeds. It needs `storage.dataDir`.',
  );
