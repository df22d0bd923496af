/** Spans that wait for an acknowledgement, by connection and packet identifier; a bounded number. */

import type { ObservedConnection } from '@godwit/broker';
import { type Span, SpanStatusCode } from '@opentelemetry/api';

/** The direction of a message. Each direction has its own packet identifiers. */
type Side = 'received' | 'sent';

export class OpenSpans {
  /** Number of spans ended early because the limit was reached. */
  cut: number;
  readonly #max: number;
  readonly #spans: Map<ObservedConnection, Map<string, Span>>;
  #size: number;

  constructor(max: number) {
    this.cut = 0;
    this.#max = max;
    this.#spans = new Map();
    this.#size = 0;
  }

  add(connection: ObservedConnection, side: Side, packetId: number, span: Span): void {
    if (this.#size >= this.#max) {
      this.cut += 1;
      span.end();
      return;
    }
    let spans = this.#spans.get(connection);
    if (spans === undefined) {
      spans = new Map();
      this.#spans.set(connection, spans);
    }
    const key = `${side} ${packetId}`;
    const before = spans.get(key);
    if (before === undefined) this.#size += 1;
    else fail(before, 'sent again');
    spans.set(key, span);
  }

  end(connection: ObservedConnection, side: Side, packetId: number, reasonCode: number): void {
    const spans = this.#spans.get(connection);
    const key = `${side} ${packetId}`;
    const span = spans?.get(key);
    if (span === undefined) return;
    spans!.delete(key);
    this.#size -= 1;
    span.setAttribute('messaging.mqtt.reason_code', reasonCode);
    if (reasonCode >= 0x80) span.setStatus({ code: SpanStatusCode.ERROR });
    span.end();
  }

  closed(connection: ObservedConnection): void {
    const spans = this.#spans.get(connection);
    if (spans === undefined) return;
    this.#spans.delete(connection);
    this.#size -= spans.size;
    for (const span of spans.values())
      fail(span, 'the connection ended before it was acknowledged');
  }

  endAll(): void {
    for (const spans of this.#spans.values()) for (const span of spans.values()) span.end();
    this.#spans.clear();
    this.#size = 0;
  }
}

function fail(span: Span, message: string): void {
  span.setStatus({ code: SpanStatusCode.ERROR, message });
  span.end();
}
