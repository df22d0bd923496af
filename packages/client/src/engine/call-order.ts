/**
 * Sends messages, SUBSCRIBE and UNSUBSCRIBE in the order of their calls. They wait in two queues, so
 * each call has a turn, and a queue waits while the other one holds an earlier turn.
 */

export interface OrderedQueue {
  /** The turn of the first unsent call; Infinity if there is none. */
  readonly nextTurn: number;
  /** Sends the calls that may be sent now. */
  pump(): void;
}

export class CallOrder {
  readonly messages: OrderedQueue;
  readonly requests: OrderedQueue;
  #lastTurn = 0;
  #isAdvancing = false;

  constructor(messages: OrderedQueue, requests: OrderedQueue) {
    this.messages = messages;
    this.requests = requests;
  }

  /** The turn of a new call. Turn 0 is for packets that go before all calls. */
  takeTurn(): number {
    this.#lastTurn += 1;
    return this.#lastTurn;
  }

  /** Lets the queues send in alternation until neither can. */
  advance(): void {
    if (this.#isAdvancing) return;
    this.#isAdvancing = true;
    try {
      let turn: number;
      do {
        turn = this.messages.nextTurn;
        this.requests.pump();
        this.messages.pump();
      } while (this.messages.nextTurn !== turn);
    } finally {
      this.#isAdvancing = false;
    }
  }
}
