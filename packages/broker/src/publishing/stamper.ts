/** Adds the verified sender and the time to messages, as user properties that no client can forge. */
import { topicMatchesFilter, type UserProperty } from '@godwit/protocol';
import { publishedMessage } from '../hooks/hook-arguments.ts';
import type { ClientInfo } from '../hooks/hook-types.ts';
import { encodeMessage, encodeUserProperties } from '../message/encode-message.ts';
import { Message } from '../message/message.ts';
import { releaseSoon } from '../message/release-soon.ts';
import type { Sender, Step, StepSource } from '../routing/steps.ts';
import { type StampRule, stampFields } from '../routing/topic-rules.ts';
import type { SteadyClock } from '../time/steady-clock.ts';

/** The names of Mosquitto's example plugin `add-properties`, and ours for attributes. */
const stampNames = /^\$(clientid$|client_username$|timestamp$|attr\.)/;
const dollarSign = 0x24;
/** Stamped packets up to this size reuse one buffer. */
const spaceBytes = 16_384;

interface Stamp {
  readonly client: ClientInfo;
  readonly atMs: number;
  readonly properties: Uint8Array;
}

/** Gives each topic the stamper of the first rule that matches it. */
export function stampSteps(rules: readonly StampRule[], clock: SteadyClock): StepSource {
  const stampers = rules.map(rule => new Stamper(rule, clock));
  return {
    stepFor: topic => stampers.find(({ rule }) => topicMatchesFilter(topic, rule.filter)) ?? null,
  };
}

class Stamper implements Step {
  readonly rule: StampRule;
  readonly #clock: SteadyClock;
  readonly #stamped = new Message('live');
  readonly #space = new Uint8Array(spaceBytes);
  /** Messages that arrive together from one client get the same stamp. */
  #last: Stamp | null = null;

  constructor(rule: StampRule, clock: SteadyClock) {
    this.rule = rule;
    this.#clock = clock;
  }

  /** Returns a stamped copy of a client's message or will. The program's messages stay as they are. */
  before(message: Message, sender: Sender): Message {
    if (sender.kind === 'program') return message;
    const { rule } = this;
    const { client, owner } = sender;
    const atMs = sender.acceptedAtMs || Math.floor(this.#clock.calendarMs());
    let last = this.#last;
    // Attributes can change at any time.
    if (rule.attributes?.length || last?.client !== client || last.atMs !== atMs) {
      const properties = encodeUserProperties(stampOf(rule, client, owner, atMs));
      last = { client, atMs, properties };
      this.#last = last;
    }
    // A hook may publish another will while this one is still being delivered.
    const isWill = sender.kind === 'will';
    const stamped = isWill ? new Message('live') : this.#stamped;
    const space = isWill ? undefined : this.#space;
    stamped.setWithProperties(withoutStamps(message), last.properties, space);
    releaseSoon(this.#stamped, stamped.size);
    stamped.expiresAtMs = message.expiresAtMs;
    stamped.account = message.account;
    return stamped;
  }
}

function stampOf(
  { fields = stampFields, attributes = [] }: StampRule,
  client: ClientInfo,
  owner: string | null,
  atMs: number,
): UserProperty[] {
  const stamp: UserProperty[] = [];
  if (fields.includes('clientId')) stamp.push(['$clientid', client.clientId]);
  if (fields.includes('username') && owner !== null) stamp.push(['$client_username', owner]);
  if (fields.includes('time')) stamp.push(['$timestamp', `${atMs}`]);
  for (const path of attributes) {
    const value = client.attributes?.vouched(path);
    if (value !== undefined) stamp.push([`$attr.${path}`, value]);
  }
  return stamp;
}

/** Whether a user property is named like those of a stamp. */
export function isStampName(name: string): boolean {
  return stampNames.test(name);
}

/** Removes the user properties that a client has named like a stamp's. */
function withoutStamps(message: Message): Message {
  const { bytes, propertiesStart, propertiesEnd } = message;
  let at = propertiesStart;
  while (at < propertiesEnd && bytes[at] !== dollarSign) at += 1;
  if (at === propertiesEnd) return message;
  const { properties, ...fields } = publishedMessage(message);
  const userProperties = properties?.userProperties?.filter(([name]) => !isStampName(name));
  const init = { ...fields, properties: { ...properties, userProperties } };
  return encodeMessage(init, message.publisher);
}
