/** Actors with an asynchronous start. */
import { setTimeout as sleep } from "node:timers/promises";
import { actor, taskContext } from "./package.ts";

export class Scorer {
  readonly #events: string[];
  private constructor(loaded: string) {
    this.#events = [loaded];
  }
  static async load(path: string): Promise<Scorer> {
    await sleep(20);
    if (path === "missing") throw new RangeError("no such model");
    return new this(`${path} in attempt ${taskContext()!.attempt}`);
  }
  onRestart(): void {
    this.#events.push("restarted");
  }
  events(): string[] {
    return this.#events;
  }
  exit(): void {
    process.exit(1);
  }
}

export const Model = actor(import.meta, "Model", Scorer, { create: Scorer.load });
export const Forgetful = actor(import.meta, "Forgetful", Scorer, { create: async () => undefined as never });
export const Twins = [
  actor(import.meta, "Twin", Scorer, { create: () => Scorer.load("first") }),
  actor(import.meta, "Twin", Scorer, { create: () => Scorer.load("second") }),
];

export const Promising = actor(
  import.meta,
  "Promising",
  class {
    constructor() {
      // biome-ignore lint/correctness/noConstructorReturn: this is the mistake under test.
      return sleep(1, this) as never;
    }
  },
);
