/**
 * Estimates who has filled a stream. It notes one message each time that a small part of the
 * stream's size has arrived, so the samples are weighted by bytes and span one filling of it.
 */
import type { Message } from '../message/message.ts';
import { rowBytes } from '../reader/batch-format.ts';
import type { StreamSource } from './stream-types.ts';

interface Sample {
  readonly topic: string;
  /** '' if the broker has published the message, or another home has not named its client. */
  readonly clientId: string;
}

const samplesMax = 128;
/** Fewer samples, as soon after a start, could blame a client by chance. */
const samplesMin = 16;
/** Its multiples vary the distance between samples, which could else match a fleet's rhythm. */
const goldenRatio = (1 + Math.sqrt(5)) / 2;

export class SourceSamples {
  readonly #samples: Sample[] = [];
  #count = 0;
  /** The bytes that have arrived since the last sample, less the variation of its distance. */
  #bytes = 0;

  add(message: Message, streamBytesMax: number): void {
    const stepBytes = streamBytesMax / samplesMax;
    this.#bytes = Math.min(this.#bytes + message.size + rowBytes, streamBytesMax);
    while (this.#bytes >= stepBytes) {
      this.#samples[this.#count % samplesMax] = {
        topic: message.topic,
        clientId: message.publisher,
      };
      this.#count += 1;
      this.#bytes -= stepBytes * (0.5 + ((this.#count * goldenRatio) % 1));
    }
  }

  /** The tenant, or else the client or topic, with the most bytes; null without enough samples. */
  largest(mountPointOf: (topic: string) => string): StreamSource | null {
    const all = this.#samples;
    if (all.length < samplesMin) return null;
    const own = largestGroup(
      all,
      ({ topic, clientId }) => mountPointOf(topic) || clientId || topic,
    );
    const ofClient = largestGroup(own, one => one.clientId);
    const [{ topic, clientId }] = largestGroup(ofClient, one => one.topic);
    return {
      mountPoint: mountPointOf(topic) || null,
      clientId: clientId || null,
      topic,
      percent: Math.round((100 * own.length) / all.length),
    };
  }
}

function largestGroup(samples: readonly Sample[], keyOf: (sample: Sample) => string): Sample[] {
  return [...Map.groupBy(samples, keyOf).values()].reduce((a, b) => (b.length > a.length ? b : a));
}
