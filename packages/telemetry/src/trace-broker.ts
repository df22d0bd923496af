/**
 * Adds broker spans to traces that clients began: one for receiving each traced message and one for
 * each delivery. Each span lasts until the acknowledgement.
 */
import type { Broker, FrameObserver, ObservedConnection } from '@godwit/broker';
import { type FrameReader, PacketType } from '@godwit/protocol';
import { decodeUtf8, PublishView } from '@godwit/protocol/internal';
import { callGuarded, systemClock, warnOnce } from '@godwit/runtime';
import { BoundedMap } from '@godwit/runtime/internal';
import {
  type Attributes,
  ROOT_CONTEXT,
  type Span,
  type SpanContext,
  SpanKind,
  type Tracer,
  trace,
} from '@opentelemetry/api';
import { carriedContext } from './carried-context.ts';
import { OpenSpans } from './open-spans.ts';

/** Upper bound on delivery spans for one message. Further deliveries get no span. */
const deliveriesMax = 100;

export interface TelemetryOptions {
  /** Default: the global one, for `@godwit/broker`. */
  readonly tracer?: Tracer;
  /**
   * Upper bound on spans that wait for an acknowledgement, and on messages remembered for their
   * deliveries. Default: 10,000 each. At the limit, a new span ends at once and a new message
   * evicts the oldest.
   */
  readonly openMax?: number;
}

/** A broker that takes part in traces. */
export interface BrokerTelemetry {
  /** Spans that ended before their acknowledgement, since `openMax` were open. */
  readonly spansCut: number;
  /** Stops tracing and ends all open spans. */
  stop(): void;
}

/**
 * Has `broker` take part in the W3C traces that messages of MQTT 5.0 carry in the user properties
 * `traceparent` and `tracestate`, as those of the client's `otel()` do. Messages without, or whose trace is
 * not sampled, cost a look at their properties. User properties go on unchanged, so that spans of
 * subscribers belong to the publisher's.
 *
 * @throws RangeError when `openMax` is no whole number above 0
 */
export function traceBroker(broker: Broker, options: TelemetryOptions = {}): BrokerTelemetry {
  const { tracer = trace.getTracer('@godwit/broker'), openMax = 10_000 } = options;
  if (!Number.isInteger(openMax) || openMax < 1) {
    throw new RangeError(`openMax: ${openMax}, expected a whole number above 0`);
  }
  const observer = new MessageSpans(tracer, openMax);
  const stop = broker.tracer.observe(observer);
  return {
    get spansCut() {
      return observer.open.cut;
    },
    stop() {
      stop();
      observer.open.endAll();
    },
  };
}

/** What deliveries have to know of a message. */
interface Passage {
  /** The broker's own span. */
  readonly parent: SpanContext;
  readonly receivedMs: number;
  deliveries: number;
}

class MessageSpans implements FrameObserver {
  readonly open: OpenSpans;
  readonly #tracer: Tracer;
  readonly #view: PublishView;
  /** Traced messages by their publisher's span, oldest first. */
  readonly #passages: Map<string, Passage>;

  constructor(tracer: Tracer, openMax: number) {
    this.open = new OpenSpans(openMax);
    this.#tracer = tracer;
    this.#view = new PublishView();
    this.#passages = new BoundedMap(openMax);
  }

  onFrame(
    connection: ObservedConnection,
    direction: 'received' | 'sent',
    { bytes, header, bodyStart, end }: FrameReader,
  ): void {
    const type = header >> 4;
    if (type === PacketType.publish) {
      if (connection.version < 5) return;
      this.#view.read(bytes, header, bodyStart, end, connection.version);
      const publisher = carriedContext(this.#view);
      if (publisher !== undefined) {
        if (direction === 'received') this.#received(connection, publisher);
        else this.#sent(connection, publisher);
      }
      this.#view.release();
    } else if (type === PacketType.puback || type === PacketType.pubrec) {
      const packetId = (bytes[bodyStart] << 8) | bytes[bodyStart + 1];
      const reasonCode = end - bodyStart > 2 ? bytes[bodyStart + 2] : 0;
      // What we send acknowledges what was received.
      const acknowledged = direction === 'sent' ? 'received' : 'sent';
      this.open.end(connection, acknowledged, packetId, reasonCode);
    }
  }

  onClosed(connection: ObservedConnection): void {
    this.open.closed(connection);
  }

  #received(connection: ObservedConnection, publisher: SpanContext): void {
    const receivedMs = systemClock.wallMs();
    const span = this.#start('receive', SpanKind.SERVER, connection, publisher, receivedMs);
    const passage = { parent: span.spanContext(), receivedMs, deliveries: 0 };
    this.#passages.set(keyOf(publisher), passage);
    const { qos, packetId } = this.#view;
    // A QoS 0 message is handled within this turn of the event loop.
    if (qos === 0) queueMicrotask(() => this.#end(span));
    else this.open.add(connection, 'received', packetId, span);
  }

  /** Ends a span outside the tracer's guard, where a span processor's error would be uncaught. */
  #end(span: Span): void {
    callGuarded(
      () => span.end(),
      error => warnOnce(this, 'a span processor', error),
    );
  }

  #sent(connection: ObservedConnection, publisher: SpanContext): void {
    const passage = this.#passages.get(keyOf(publisher));
    const { qos, retain, packetId } = this.#view;
    // A retained message for a much later subscriber is not part of the original trace.
    if (passage === undefined && retain) return;
    if (passage !== undefined) passage.deliveries += 1;
    if (passage !== undefined && passage.deliveries > deliveriesMax) return;
    const { parent, receivedMs } = passage ?? { parent: publisher, receivedMs: undefined };
    const span = this.#start('deliver', SpanKind.PRODUCER, connection, parent, receivedMs);
    if (qos === 0) span.end();
    else this.open.add(connection, 'sent', packetId, span);
  }

  #start(
    operation: 'receive' | 'deliver',
    kind: SpanKind,
    { client }: ObservedConnection,
    parent: SpanContext,
    startTime: number | undefined,
  ): Span {
    const { bytes, topicStart, topicEnd, payloadStart, payloadEnd, qos } = this.#view;
    const topic = decodeUtf8(bytes, topicStart, topicEnd);
    const attributes: Attributes = {
      'messaging.system': 'mqtt',
      'messaging.operation.name': operation,
      'messaging.operation.type': operation === 'receive' ? 'receive' : 'send',
      // With a topic alias the topic is empty; the neighbouring spans carry its name.
      ...(topic !== '' && { 'messaging.destination.name': topic }),
      'messaging.client.id': client.clientId,
      'messaging.message.body.size': payloadEnd - payloadStart,
      'messaging.mqtt.qos': qos,
    };
    const name = topic === '' ? operation : `${operation} ${topic}`;
    const context = trace.setSpanContext(ROOT_CONTEXT, parent);
    return this.#tracer.startSpan(name, { kind, attributes, startTime }, context);
  }
}

function keyOf({ traceId, spanId }: SpanContext): string {
  return traceId + spanId;
}
