/** Connects one home to the destinations of `log_dest`. The first home writes the lines of all homes. */
import type { RefusalLog } from '@godwit/broker';
import type { Clock } from '@godwit/runtime';
import type { Observers } from '../access/observers.ts';
import type { MosquittoLogSettings } from '../config/config-sources.ts';
import type { FrontEnd } from '../listeners/front-end.ts';
import { LogFile } from './log-file.ts';
import { MosquittoLines } from './mosquitto-lines.ts';

interface Parts {
  readonly front: FrontEnd;
  readonly clock: Clock;
  readonly observers: Observers;
  readonly refusals: RefusalLog;
  readonly isFirst: boolean;
}

export class MosquittoLog {
  readonly lines: MosquittoLines;
  readonly #observers: Observers;
  /** Empty on all homes but the first. */
  readonly #files: readonly LogFile[];
  /** The lines being written are a copy of Godwit's own log, which standard error has already. */
  #isCopy = false;
  #stopObserving: (() => void) | undefined;

  constructor({ front, clock, observers, refusals, isFirst }: Parts) {
    const destinations = isFirst ? (['file', 'stdout', 'stderr'] as const) : [];
    this.#files = destinations.map(to => new LogFile(front, clock, to));
    this.lines = new MosquittoLines(lines => front.writeLogFile(lines), clock);
    this.#observers = observers;
    refusals.watch(entry => this.lines.refusal(entry));
    if (!isFirst) return;
    const [file, stdout, stderr] = this.#files;
    front.writeLogFile = lines => {
      file.write(lines);
      stdout.write(lines);
      if (!this.#isCopy) stderr.write(lines);
    };
    front.log.copyTo(record => {
      this.#isCopy = true;
      this.lines.record(record);
      this.#isCopy = false;
    });
  }

  /** Applies the settings of Mosquitto's log. Undefined turns that log off. */
  use(settings: MosquittoLogSettings | undefined): void {
    const { lines } = this;
    lines.settings = settings;
    for (const file of this.#files) file.use(settings);
    this.#stopObserving?.();
    if (!lines.has('subscribe') && !lines.has('unsubscribe')) return;
    this.#stopObserving = this.#observers.add({
      onSubscribe: (client, filter, qos) => lines.subscribed(client, filter, qos),
      onUnsubscribe: (client, filter) => lines.unsubscribed(client, filter),
    });
  }
}
