/**
 * The clock in a browser page. Browsers slow the timers of a background page to one a minute, which
 * would break keep alive. They do not slow workers or messages, so this clock uses both.
 */
import { type Clock, plainClock } from '@godwit/runtime';

interface Ticker {
  onmessage: (() => void) | null;
  terminate(): void;
}
declare const Worker: new (url: string) => Ticker;

let sharedClock: Clock | undefined;

/** The page clock in a page, the system clock elsewhere. */
export function defaultClock(): Clock {
  // A DOM that is simulated on Node is no page; a message channel would keep its process alive.
  sharedClock ??=
    'document' in globalThis && 'Worker' in globalThis && !globalThis.process?.pid
      ? pageClock()
      : plainClock;
  return sharedClock;
}

export function pageClock(): Clock {
  const script = URL.createObjectURL(new Blob(['setInterval(()=>postMessage(0),250)']));
  /** The deadline of each pending timer. */
  const timers = new Map<() => void, number>();
  const deferred: (() => void)[] = [];
  const channel = new MessageChannel();
  (channel.port1 as unknown as Ticker).onmessage = () => deferred.shift()!();
  let worker: Ticker | undefined;
  const onTick = (): void => {
    const now = plainClock.monotonicMs();
    for (const [fire, deadline] of timers) if (deadline < now) fire();
    if (timers.size > 0) return;
    worker?.terminate();
    worker = undefined;
  };
  return {
    ...plainClock,
    defer: call => channel.port2.postMessage(deferred.push(call)),
    after(delayMs, call) {
      const cancel = (): void => {
        timers.delete(fire);
        timer.cancel();
      };
      const fire = (): void => {
        cancel();
        call();
      };
      const timer = plainClock.after(delayMs, fire);
      timers.set(fire, plainClock.monotonicMs() + delayMs);
      try {
        worker ??= new Worker(script);
        worker.onmessage = onTick;
      } catch {
        // The page's security policy forbids workers. The page's own timer still fires.
      }
      return { cancel };
    },
  };
}
