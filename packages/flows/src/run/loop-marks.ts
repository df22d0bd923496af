/**
 * The user property `godwit-via`, which keeps messages from circling. Each flow that a message passes
 * adds a mark, `SEAL WHO`. WHO is one of:
 *
 *     BROKER               the message has left this broker for a remote
 *     BROKER/FLOW          it has passed this flow from topic to topic, or from remote to remote
 *     BROKER:REMOTE:HASH   it came from this topic of this remote, and must not go back there;
 *                          if it is a retained value of this broker's own, the mark has its time
 *
 * BROKER is the id of the broker's data. A site adds `@NAME`, because its clones have the same id.
 *
 * SEAL has the checksums of the payload and the topic that the flow has sent. If the last seal does not
 * fit a message, a program has copied the marks into a new message, and they do not apply to it. The
 * next mark then begins a new trail. A loop through such a program ends when the same payload comes
 * to the same topic again, or after {@link trailsMax} trails.
 */
import type { PublishProperties, UserProperty } from '@godwit/protocol';
import { checksumOf, formatMark, isSealOf, type Mark, marksOf, viaProperty } from '@godwit/remotes';
import { parseEndpoint } from '../rules/endpoint.ts';
import type { Sent } from '../rules/rule.ts';
import type { FlowMessage } from '../rules/variables.ts';
import type { FlowJob } from './flow-port.ts';
import type { QueuedMessage } from './queued-message.ts';

/** The marks with which a message has arrived. */
export interface Trail {
  readonly all: readonly Mark[];
  /** The marks that were given to this very message. */
  readonly current: readonly Mark[];
}

/** Upper bound on how often other programs may make a new message of a circling one. */
export const trailsMax = 16;
const noTrail: Trail = { all: [], current: [] };

export function trailOf(
  message: Pick<FlowMessage, 'topic' | 'payload'> & {
    readonly properties?: PublishProperties | undefined;
  },
): Trail {
  if (message.properties?.userProperties === undefined) return noTrail;
  const all = marksOf(message.properties.userProperties);
  const last = all.at(-1);
  if (last === undefined) return noTrail;
  if (!isSealOf(last, message)) return { all, current: [] };
  return {
    all,
    current: all.slice(
      Math.max(
        0,
        all.findLastIndex(one => one.beginsTrail),
      ),
    ),
  };
}

export class LoopMarks {
  readonly #job: FlowJob;
  readonly #broker: string;
  readonly #source: string | null;
  readonly #target: string | null;
  readonly #own: string;

  constructor(job: FlowJob) {
    const { flow, brokerId, siteName } = job;
    this.#broker = siteName === undefined ? brokerId : `${brokerId}@${siteName}`;
    this.#job = job;
    this.#source = parseEndpoint(flow.from).remote;
    this.#target = parseEndpoint(flow.to).remote;
    const passed = `${this.#broker}/${flow.name}`;
    this.#own = this.#target === null || job.isOneWay ? passed : this.#broker;
  }

  /** Whether the message has been through this broker's flows and has come back. */
  hasReturned({ current }: Trail): boolean {
    const { isOneWay } = this.#job;
    return current.some(({ who }) => who === this.#own || (who === this.#broker && !isOneWay));
  }

  /** The wall time of a retained message that this broker has sent to a remote; else undefined. */
  sentAtMs(trail: Trail): number | undefined {
    return this.#sentMarkOf(trail)?.timeMs;
  }

  /** Whether the message descends from one of this broker's through too many other programs. */
  isEndless({ all, current }: Trail): boolean {
    if (all.length < trailsMax) return false;
    const trails = all.filter(one => one.beginsTrail).length + (current.length === 0 ? 1 : 0);
    return trails >= trailsMax && all.some(({ who }) => who.startsWith(this.#broker));
  }

  /** Whether a flow of this broker has brought the message from `topic` at this flow's source. */
  isCopyOf({ current }: Trail, topic: string): boolean {
    return current.at(-1)?.who === this.#originMark(this.#source!, topic);
  }

  /** The wall time of a copy that was first written here, and that the remote has returned; else undefined. */
  returnedAtMs(trail: Trail, topic: string): number | undefined {
    return this.isCopyOf(trail, topic) ? trail.current.at(-1)!.timeMs : undefined;
  }

  /** Whether a record would go back to where its message came from, or has been there unchanged. */
  isEcho(trail: Trail, message: FlowMessage, sent: Sent): boolean {
    if (trail.all.length === 0) return false;
    if (this.#isRepeat(trail, message, sent)) return true;
    if (this.#target === null) return false;
    // A bridge takes back none of its messages, not even under another topic.
    if (this.#job.bridgeFilters?.target)
      return trail.current.some(({ who }) => who.startsWith(`${this.#broker}:${this.#target}:`));
    const origin = this.#originMark(this.#target, sent.place);
    return trail.current.some(({ who }) => who === origin);
  }

  /** The properties of a record with this flow's mark. @param isTopic the record's place is an MQTT topic */
  mark(trail: Trail, message: QueuedMessage, sent: Sent, isTopic: boolean): PublishProperties {
    const { properties } = sent;
    const { isOneWay, hasWayBack } = this.#job;
    const isInbound = this.#source !== null && this.#target === null;
    // The mark of a retained value also tells a later comparison where the value came from.
    if (isInbound && !hasWayBack && !message.retain && trail.all.length === 0) return properties;
    const isState = sent.retain && isTopic && this.#target !== null;
    const timed = isState ? message : isInbound ? this.#sentMarkOf(trail) : undefined;
    const mark: Mark = {
      who: this.#whoFor(message),
      beginsTrail: trail.all.length > 0 && trail.current.length === 0,
      payloadSum: checksumOf(sent.payload),
      // Other kinds of remote give a message back under a topic of their own choice.
      topicSum: isTopic ? checksumOf(sent.place) : '',
      timeMs: timed?.timeMs,
      number: timed?.number,
    };
    const given = properties.userProperties ?? [];
    // An operator has retried the dead letter of an endless message, so it starts anew.
    const kept = this.isEndless(trail) ? given.filter(([name]) => name !== viaProperty) : given;
    const userProperties: UserProperty[] = [...kept, [viaProperty, formatMark(mark)]];
    if (isOneWay && !trail.current.some(({ who }) => who === this.#broker))
      userProperties.push([
        viaProperty,
        formatMark({ ...mark, who: this.#broker, beginsTrail: false }),
      ]);
    return { ...properties, userProperties };
  }

  /** Whether other programs have only moved the payload since this flow sent it to the same topic. */
  #isRepeat({ all, current }: Trail, message: FlowMessage, { place, payload }: Sent): boolean {
    if (current.length === all.length) return false;
    const [who, payloadSum, topicSum] = [
      this.#whoFor(message),
      checksumOf(payload),
      checksumOf(place),
    ];
    return all
      .slice(all.findLastIndex(one => one.payloadSum !== payloadSum) + 1)
      .some(one => one.who === who && one.topicSum === topicSum);
  }

  #sentMarkOf({ current }: Trail): Mark | undefined {
    return current.findLast(({ who }) => who === this.#broker);
  }

  #whoFor({ topic }: FlowMessage): string {
    const isInbound = this.#source !== null && this.#target === null;
    return isInbound ? this.#originMark(this.#source!, topic) : this.#own;
  }

  #originMark(remote: string, topic: string): string {
    return `${this.#broker}:${remote}:${checksumOf(topic)}`;
  }
}
