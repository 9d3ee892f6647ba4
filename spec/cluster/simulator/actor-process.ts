/** An actor's process on virtual time. Follows src/tasks/worker/actor-runner.ts, and its messages take time. */

import type { Invocation } from "./actor.ts";
import type { ActorHost, Call } from "./actor-host.ts";

const START_MS = 20;

export class ActorProcess {
  readonly #host: ActorHost;
  /** The unfinished calls that the host has sent, in order, including those that are still on their way. */
  readonly #given = new Set<Call>();
  readonly #queue: Call[] = [];
  readonly #running = new Set<Call>();
  #inboxAt = 0;
  #outboxAt = 0;
  isAlive = true;
  isConstructed = false;
  hasThrown = false;

  constructor(host: ActorHost, fate: "throws" | "crashes" | undefined) {
    this.#host = host;
    this.#after(START_MS, () => {
      this.hasThrown = fate === "throws";
      if (fate !== undefined) return this.crash();
      this.isConstructed = true;
      this.#send(() => host.open("process"));
    });
  }

  get hasRoom(): boolean {
    return this.isAlive && this.isConstructed && this.#running.size < this.#host.plan.concurrency;
  }

  get runs(): Invocation[] {
    return [...this.#running].map(({ invocation }) => invocation);
  }

  add(calls: readonly Call[]): void {
    for (const call of calls) this.#given.add(call);
    this.#receive(() => {
      this.#queue.push(...calls);
      this.#next();
    });
  }

  /** A running call ignores its signal. */
  cancel(call: Call): void {
    this.#receive(() => {
      if (!this.#queue.includes(call)) return;
      this.#queue.splice(this.#queue.indexOf(call), 1);
      this.#finish(call, "cancelled");
    });
  }

  crash(): void {
    if (this.isAlive) this.#host.actor.losses++;
    this.#exit();
  }

  /** Until the message arrives, further calls may start. */
  stop(): void {
    this.#receive(() => this.#exit());
  }

  #exit(): void {
    if (!this.isAlive) return;
    const { server, plan } = this.#host;
    this.isAlive = false;
    // Reports that are under way may be lost.
    server.after(server.random(2), () => {
      // The host cannot know whether the calls that were next have arrived, nor whether a cancelled one was dropped.
      const calls = [...this.#given].filter(({ isCancelled }) => !isCancelled);
      for (const { invocation } of calls.slice(0, plan.concurrency)) invocation.mayHaveStarted = true;
      this.#host.onExit();
    });
  }

  #next(): void {
    while (this.hasRoom && this.#queue.length > 0) {
      const call = this.#queue.shift()!;
      const { ms, crashes } = call.invocation.setup;
      this.#host.actor.onStart(call.invocation, this.#host);
      this.#running.add(call);
      this.#after(ms, () => (crashes ? this.crash() : this.#finish(call, "value")));
    }
  }

  #finish(call: Call, outcome: Call["outcome"]): void {
    call.outcome ??= outcome;
    this.#given.delete(call);
    this.#running.delete(call);
    this.#send(() => this.#host.onCalled(call));
    this.#next();
  }

  #after(ms: number, work: () => void): void {
    this.#host.server.after(ms, () => this.isAlive && work());
  }

  #receive(work: () => void): void {
    const { server } = this.#host;
    this.#inboxAt = Math.max(this.#inboxAt, server.now + server.latency());
    server.at(this.#inboxAt, () => this.isAlive && work());
  }

  #send(work: () => void): void {
    const { server } = this.#host;
    this.#outboxAt = Math.max(this.#outboxAt, server.now + server.latency());
    server.at(this.#outboxAt, () => this.#host.process === this && work());
  }
}
