/** Each way to let a view go. Afterwards, the program drops what is left, collects garbage and overwrites the stores. */
import { once } from "node:events";
import { Worker } from "node:worker_threads";
import { type Bytes, collect, type Scene } from "./scene.ts";
import type { Held } from "./sources.ts";

export interface Holding extends Held {
  readonly view: Bytes;
}

export interface Release {
  run(holdings: readonly Holding[], scene: Scene): unknown;
  transfers?: "the same view" | "a second caller's view";
}

/** A runtime refuses to transfer a buffer that is detached, and may refuse one that I/O is using. */
function eachTransferable(views: readonly Bytes[], transfer: (view: Bytes) => unknown): void {
  for (const view of views) {
    try {
      if (view.length > 0) transfer(view);
    } catch (error) {
      if (!["TypeError", "DataCloneError"].includes((error as Error).name)) throw error;
    }
  }
}

const EXITING_WORKER = `
  const { parentPort } = require("node:worker_threads");
  parentPort.on("message", view => view === null && parentPort.close());`;

/** Each drops the new owner of the memory. */
export const TRANSFERS: Record<string, (views: readonly Bytes[]) => unknown> = {
  "ArrayBuffer.transfer": views => eachTransferable(views, ({ buffer }) => buffer.transfer()),
  structuredClone: views => eachTransferable(views, view => structuredClone(view, { transfer: [view.buffer] })),
  "a byte ReadableStream": views =>
    eachTransferable(views, view => new ReadableStream({ type: "bytes", start: stream => stream.enqueue(view) })),
  async "a Worker that exits"(views) {
    const worker = new Worker(EXITING_WORKER, { eval: true });
    eachTransferable(views, view => worker.postMessage(view, [view.buffer]));
    worker.postMessage(null);
    await once(worker, "exit");
  },
};

const endAll = (holdings: readonly Holding[]) => Promise.all(holdings.map(({ end }) => end?.()));

async function endAndFree(holdings: readonly Holding[], scene: Scene): Promise<void> {
  await endAll(holdings);
  scene.free();
}

function transfers(whose: Release["transfers"], viewOf: (holding: Holding) => Bytes | undefined): [string, Release][] {
  return Object.entries(TRANSFERS).map(([name, transfer]) => [
    `transfer ${whose} with ${name}`,
    {
      transfers: whose,
      async run(holdings, scene) {
        await transfer(holdings.flatMap(holding => viewOf(holding) ?? []));
        await endAndFree(holdings, scene);
      },
    },
  ]);
}

/** The stores are reopened only after a collection, because an open Store would keep the mapping alive. */
function reopening(ending: "close" | "destroy"): Release {
  return {
    async run(_, scene) {
      scene[ending]();
      await collect();
      scene.open();
    },
  };
}

export const RELEASES: Record<string, Release> = {
  "drop and evict": { run() {} },
  "drop and free": { run: (_, scene) => scene.free() },
  "end and evict": { run: endAll },
  "end and free": { run: endAndFree },
  close: reopening("close"),
  destroy: reopening("destroy"),
  ...Object.fromEntries(transfers("the same view", ({ view }) => view)),
  ...Object.fromEntries(transfers("a second caller's view", ({ again }) => again?.())),
};

const kept: ArrayBuffer[] = [];

/** For an ordinary buffer. Its new owner stays alive, or the consumer could read freed memory. */
export const TRANSFER_AND_KEEP: Release = {
  run: holdings =>
    eachTransferable(
      holdings.map(({ view }) => view),
      ({ buffer }) => kept.push(buffer.transfer()),
    ),
};
