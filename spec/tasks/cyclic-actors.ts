/** An actor whose methods call other actors, or itself, in every way that may or may not wait for the result. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task } from "./package.ts";

/** Longer than the pool needs to throw for a cycle. */
export const SLOW_MS = 1500;

export interface Peer {
  ping(): Promise<string>;
  meet(): Promise<void>;
  awaits(chain: Peer[]): Promise<string>;
  readonly call: { ping(): ObjectRef<string> };
}

export const pingFromTask = task(import.meta, "pingFromTask", (peer: Peer) => peer.ping());

/** Has methods with the same names as the actor's. */
const client = {
  async forgets(peer: Peer): Promise<void> {
    await peer.ping();
  },
  async racesHelper(peer: Peer): Promise<string> {
    return await peer.ping();
  },
};

export class Cyclic {
  #pings = 0;
  #waiting: (() => void) | undefined;
  ping(): string {
    this.#pings++;
    return "pong";
  }
  pings(): number {
    return this.#pings;
  }
  async awaits([next, ...rest]: Peer[]): Promise<string> {
    return rest.length === 0 ? await next!.ping() : await next!.awaits(rest);
  }
  /** Returns once it has been called twice. */
  async meet(): Promise<void> {
    if (this.#waiting !== undefined) return this.#waiting();
    await new Promise<void>(resolve => (this.#waiting = resolve));
  }
  async awaitsAfter(barrier: Peer, peer: Peer): Promise<string> {
    await barrier.meet();
    const answer = await peer.ping();
    return answer;
  }
  returns(peer: Peer): Promise<string> {
    return peer.ping();
  }
  async returnsAsync(peer: Peer): Promise<string> {
    return peer.ping();
  }
  async returnsLater(peer: Peer): Promise<string> {
    await sleep(1);
    return peer.ping();
  }
  async recovers(peer: Peer): Promise<string> {
    try {
      return await peer.ping();
    } catch (error) {
      return (error as Error).name;
    }
  }
  async forgets(peer: Peer): Promise<string> {
    void peer.ping();
    void peer.ping().then(() => undefined);
    void client.forgets(peer);
    return await sleep(SLOW_MS, "slept");
  }
  async races(peer: Peer): Promise<string> {
    return await Promise.race([peer.ping(), sleep(SLOW_MS, "slept")]);
  }
  async racesHelper(peer: Peer): Promise<string> {
    return Promise.race([client.racesHelper(peer), sleep(SLOW_MS, "slept")]);
  }
  async getsRef(peer: Peer): Promise<string> {
    return await Pool.current.get(peer.call.ping());
  }
  async runsTask(peer: Peer): Promise<string> {
    return await Pool.current.run(pingFromTask, peer);
  }
  async ignores(peer: Peer): Promise<void> {
    void peer.ping();
    await sleep(2 ** 30);
  }
  *count(): Generator<number> {
    for (let i = 0; ; i++) yield i;
  }
  fails(): never {
    throw new RangeError("no");
  }
}

export const Cycler = actor(import.meta, "Cycler", Cyclic);
