/** A task and an actor that give their argument to a slow consumer, and return while it is stalled. */
import { actor, task } from "plasmid-store/tasks";
import { CONSUMERS, Transmission } from "./consumers.ts";
import { type Bytes, collect, compare, patternOf } from "./scene.ts";

class Sender {
  #transmission!: Transmission;
  readonly #reads: Bytes[] = [];

  async send(consumer: string, view: Bytes): Promise<void> {
    this.#transmission = await Transmission.open(CONSUMERS[consumer]!);
    this.#transmission.sink.send(view);
    await this.#transmission.sink.stalled();
  }

  /** Holds two reads of the same argument, and overwrites one. Returns the verdict on the other. */
  overwrite(view: Bytes, index: number): string | undefined {
    if (this.#reads.push(view) < 2) return undefined;
    const reads = this.#reads.splice(0);
    reads[index]!.fill(0);
    return compare(reads[1 - index]!, patternOf(0, view.length));
  }

  collect(): Promise<void> {
    return collect();
  }

  verdict(): Promise<string> {
    return this.#transmission.verdict(patternOf(0));
  }
}

export const SenderActor = actor(import.meta, "Sender", Sender);

/** Tasks share it, because their pool has one worker. */
const sender = new Sender();

export const send = task(import.meta, "send", (consumer: string, view: Bytes) => sender.send(consumer, view));
export const overwriteOne = task(import.meta, "overwrite", (view: Bytes, index: number) =>
  sender.overwrite(view, index),
);
export const collectInWorker = task(import.meta, "collect", () => sender.collect());
export const verdict = task(import.meta, "verdict", () => sender.verdict());
