/**
 * A process that exchanges messages with the demo's main process. On platforms where stores cannot be shared between
 * processes, an async function in the main process stands in for it.
 */
export interface Partner {
  readonly pid: number;
  /** Waits for the partner's next message. */
  next<T>(): Promise<T>;
  send(message: unknown): void;
  /** Asks the partner to exit, and waits until it has. */
  release(): Promise<void>;
}

/** The channel through which a `Partner` exchanges messages with the main process. */
export interface Port {
  send(message: unknown): void;
  receive<T>(): Promise<T>;
}

/** A message queue with a single consumer. */
export class Mailbox {
  #messages: unknown[] = [];
  #waiting: PromiseWithResolvers<unknown> | undefined;

  add(message: unknown): void {
    if (this.#waiting) this.#waiting.resolve(message);
    else this.#messages.push(message);
    this.#waiting = undefined;
  }

  async take<T>(): Promise<T> {
    if (this.#messages.length > 0) return this.#messages.shift() as T;
    this.#waiting = Promise.withResolvers();
    return (await this.#waiting.promise) as T;
  }
}

/** A partner that runs in this process. */
export class LocalPartner implements Partner {
  readonly pid = process.pid;
  #fromPartner = new Mailbox();
  #toPartner = new Mailbox();
  #ended: Promise<void>;

  constructor(work: (port: Port) => Promise<void>) {
    this.#ended = work({ send: message => this.#fromPartner.add(message), receive: () => this.#toPartner.take() });
  }

  next<T>(): Promise<T> {
    return this.#fromPartner.take();
  }

  send(message: unknown): void {
    this.#toPartner.add(message);
  }

  release(): Promise<void> {
    return this.#ended;
  }
}
