/**
 * Runs batches of cells with one consumer, and prints the verdicts of each as a line of JSON. A process has only one
 * consumer, so that I/O of another kind cannot hide a fault.
 */
import assert from "node:assert/strict";
import { writeSync } from "node:fs";
import { CONSUMERS, Transmission } from "./consumers.ts";
import { type Holding, RELEASES, type Release, TRANSFER_AND_KEEP } from "./releases.ts";
import { type Bytes, collect, patternOf, Scene } from "./scene.ts";
import { DETACHED_AT_ONCE, ORDINARY, SOURCES, type Source } from "./sources.ts";

/** Cells that are stalled and released together. A batch without sources transfers an ordinary buffer instead. */
export interface Batch {
  release: string;
  sources: string[];
}

interface Cell {
  source: Source;
  bytes: Bytes;
  transmission: Transmission;
}

// Node.js would not exit while a write to a FIFO blocks one of its threads.
process.on("uncaughtException", error => {
  writeSync(2, `${error.stack}\n`);
  process.kill(process.pid, "SIGKILL");
});

const consumer = CONSUMERS[process.argv[2]!]!;
const scene = new Scene();

/** A function of its own, so that no variable refers to the views afterwards. */
async function stallAndRelease(cells: readonly Cell[], release: Release): Promise<void> {
  const holdings: Holding[] = [];
  for (const [i, { source, bytes, transmission }] of cells.entries()) {
    const views: Bytes[] = [];
    const send = (view: Bytes) => {
      assert.equal(view.length, bytes.length);
      views.push(view);
      transmission.sink.send(view);
    };
    const held = await source.open({ scene, name: `cell ${i}`, bytes, send });
    holdings.push({ ...held, view: views.pop()! });
    await transmission.sink.stalled();
  }
  await release.run(holdings, scene);
}

async function transmit(sources: readonly Source[], release: Release): Promise<string[]> {
  const cells: Cell[] = [];
  for (const [i, source] of sources.entries())
    cells.push({ source, bytes: patternOf(i, source.length), transmission: await Transmission.open(consumer) });
  await stallAndRelease(cells, release);
  await collect();
  scene.overwriteStores();
  scene.overwriteCache();
  // Bun copies what a socket does not accept. On Node.js, a consumer that has finished would prove nothing.
  if (sources[0] === ORDINARY && process.versions.bun === undefined)
    assert.ok(!cells[0]!.transmission.sink.isSent(), "the consumer was not stalled");
  return await Promise.all(cells.map(({ transmission, bytes }) => transmission.verdict(bytes)));
}

for (const batch of JSON.parse(process.argv[3]!) as Batch[]) {
  const sources = batch.sources.map(name => SOURCES[name]!);
  const verdicts = await (sources.length > 0
    ? transmit(sources, RELEASES[batch.release]!)
    : transmit(process.versions.bun === undefined ? [ORDINARY] : [ORDINARY, DETACHED_AT_ONCE], TRANSFER_AND_KEEP));
  writeSync(1, `${JSON.stringify(verdicts)}\n`);
  scene.free();
}
assert.equal(await scene.leakedBytes(), 0, "the memory does not come back after the consumers have finished");
scene.destroy();
// The servers and the Worker are still running.
process.exit(0);
