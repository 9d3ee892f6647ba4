/** An actor whose methods call other actors, or itself, in every way that may or may not wait for the result. */
import { setTimeout as sleep } from "node:timers/promises";
import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task, taskContext } from "./package.ts";

/** Longer than the pool needs to find a cycle. */
const SLOW_MS = 1500;

/** The methods that call the first actor of a chain with the others. The last one is pinged. */
export type Relay = "awaits" | "returns" | "arrow";

function relay(method: Relay, [next, ...rest]: Peer[]): Promise<string> {
  const peer = next!.with({ signal: taskContext()!.signal });
  return rest.length === 0 ? peer.ping() : peer[method](rest);
}

export interface Peer extends Record<Relay, (chain: Peer[]) => Promise<string>> {
  ping(): Promise<string>;
  with(options: { signal: AbortSignal }): Omit<Peer, "with">;
  readonly call: { ping(): ObjectRef<string> };
}

export const pingFromTask = task(import.meta, "pingFromTask", (peer: Peer) => peer.ping());

export class Cyclic {
  #pings = 0;
  ping(): string {
    this.#pings++;
    return "pong";
  }
  pings(): number {
    return this.#pings;
  }
  async awaits(chain: Peer[]): Promise<string> {
    return await relay("awaits", chain);
  }
  returns(chain: Peer[]): Promise<string> {
    return relay("returns", chain);
  }
  arrow = (chain: Peer[]): Promise<string> => relay("arrow", chain);
  async forgets(peer: Peer): Promise<string> {
    void peer.ping();
    void peer.ping().then(() => undefined);
    return await sleep(SLOW_MS, "slept");
  }
  async races(peer: Peer): Promise<string> {
    return await Promise.race([peer.ping(), sleep(SLOW_MS, "slept")]);
  }
  async getsRef(peer: Peer): Promise<string> {
    return await Pool.current.get(peer.call.ping());
  }
  async runsTask(peer: Peer): Promise<string> {
    return await Pool.current.run(pingFromTask, peer);
  }
  *count(): Generator<number> {
    for (let i = 0; ; i++) yield i;
  }
  fails(): never {
    throw new RangeError("no");
  }
}

export const Cycler = actor(import.meta, "Cycler", Cyclic);
