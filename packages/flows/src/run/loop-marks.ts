/**
 * The user property `godwit-via`, which keeps messages from circling. Its values:
 *
 *     BROKER               the message has left this broker for a remote
 *     BROKER/FLOW          it has passed this flow from topic to topic, or from remote to remote
 *     BROKER:REMOTE:HASH   it came from this topic of this remote, and must not go back there
 *
 * BROKER is the id of the broker's data. A site adds `@NAME`, because its clones have the same id.
 */
import { crc32 } from 'node:zlib';
import type { PublishProperties, UserProperty } from '@godwit/protocol';
import { viaProperty as via } from '../remotes/mqtt/site-marks.ts';
import { parseEndpoint } from '../rules/endpoint.ts';
import type { FlowJob } from './flow-port.ts';

export class LoopMarks {
  readonly #job: FlowJob;
  readonly #broker: string;
  readonly #source: string | null;
  readonly #target: string | null;
  readonly #own: UserProperty;

  constructor(job: FlowJob) {
    const { flow, brokerId, siteName } = job;
    this.#broker = siteName === undefined ? brokerId : `${brokerId}@${siteName}`;
    this.#job = job;
    this.#source = parseEndpoint(flow.from).remote;
    this.#target = parseEndpoint(flow.to).remote;
    const passed: UserProperty = [via, `${this.#broker}/${flow.name}`];
    this.#own = this.#target === null || job.isOneWay ? passed : [via, this.#broker];
  }

  /** Whether the message has been through this broker's flows and has come back. */
  hasReturned(properties: PublishProperties): boolean {
    const { isOneWay } = this.#job;
    return (!isOneWay && hasMark(properties, this.#broker)) || hasMark(properties, this.#own[1]);
  }

  /** Whether writing to `place` would put the message back where it came from. */
  isEcho(properties: PublishProperties, place: string): boolean {
    if (this.#target === null || properties.userProperties === undefined) return false;
    if (!this.#job.bridgeFilters?.target)
      return hasMark(properties, this.#originMark(this.#target, place));
    // A bridge takes back none of its messages, not even under another topic.
    const origin = `${this.#broker}:${this.#target}:`;
    return properties.userProperties.some(
      ([name, value]) => name === via && value.startsWith(origin),
    );
  }

  mark(properties: PublishProperties, topic: string): PublishProperties {
    let mark = this.#own;
    if (this.#source !== null && this.#target === null) {
      if (!this.#job.hasWayBack) return properties;
      mark = [via, this.#originMark(this.#source, topic)];
    }
    const { isOneWay } = this.#job;
    const userProperties = [...(properties.userProperties ?? []), mark];
    if (isOneWay && !hasMark(properties, this.#broker)) userProperties.push([via, this.#broker]);
    return { ...properties, userProperties };
  }

  #originMark(remote: string, topic: string): string {
    return `${this.#broker}:${remote}:${crc32(topic).toString(36)}`;
  }
}

function hasMark({ userProperties }: PublishProperties, mark: string): boolean {
  return userProperties?.some(([name, value]) => name === via && value === mark) ?? false;
}
