/** Requests between nodes. Like those over HTTP, one may fail although it has been delivered. */

import { PEER_REQUEST_TIMEOUT_MS } from "../../../src/cluster/timeouts.ts";
import type { Cluster } from "./cluster.ts";
import type { Node } from "./node.ts";
import type { Server } from "./server.ts";

export class Network {
  readonly #cluster: Cluster;
  /** Until when each direction is cut, by the names of both nodes. */
  readonly #cuts = new Map<string, number>();
  #lossyUntil = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  cut(from: Node, to: Node, ms: number): void {
    this.#cuts.set(from.id + to.id, this.#cluster.clock.now + ms);
  }

  degrade(ms: number): void {
    this.#lossyUntil = this.#cluster.clock.now + ms;
  }

  /** Runs `answer` on the server of `to`, and then `onReply` on `from`, with undefined if the request has failed. */
  request<T>(from: Server, to: Node, answer: (server: Server) => T, onReply: (reply: T | undefined) => void): void {
    const { clock, random, seen, scenario } = this.#cluster;
    const { server } = to;
    let isAnswered = false;
    server.openRequests++;
    const finish = (reply?: T) => {
      if (isAnswered) return;
      isAnswered = true;
      server.openRequests--;
      onReply(reply);
    };
    const isRefused = to.setup.defect === "unreachable" || to.secret !== from.node.secret || !server.isAlive;
    if (isRefused || from.stateOf(to) === "gone") {
      // A machine that is switched off does not even refuse.
      from.after(to.isOff ? PEER_REQUEST_TIMEOUT_MS : 2 * scenario.latencyMs, finish);
      return;
    }
    const timeout = from.after(PEER_REQUEST_TIMEOUT_MS, finish);
    const travel = (arrive: (ms: number) => void) => {
      const fate = clock.now < this.#lossyUntil ? random(8) : -1;
      if (fate === 0 || fate === 1) {
        seen.add("message dropped");
        from.after(random(20), finish);
      } else if (fate === 2) {
        seen.add("message delayed");
        arrive(random(4) === 0 ? 1500 : random(100));
      } else if (clock.now >= (this.#cuts.get(from.node.id + to.id) ?? 0)) {
        arrive(scenario.latencyMs * (1 + random(3)));
      }
    };
    const deliver = () => {
      const reply = answer(server);
      travel(ms =>
        from.after(ms, () => {
          timeout.work = undefined;
          finish(reply);
        }),
      );
    };
    travel(ms => {
      server.after(ms, deliver);
      if (clock.now >= this.#lossyUntil || random(4) > 0) return;
      seen.add("message duplicated");
      server.after(ms + random(random(4) === 0 ? 3000 : 50), deliver);
    });
  }
}
