/** For each way to get a view, overwrites one of two reads, and prints as JSON what the other shows. */
import { writeSync } from "node:fs";
import { type Bytes, collect, compare, MiB, patternOf, Scene, VIEW_BYTES } from "./scene.ts";
import { SOURCES, type Source } from "./sources.ts";

const scene = new Scene();

/** Returns undefined if the source has no second read. */
async function verdictOf(source: Source, bytes: Bytes, writesFirst: boolean): Promise<string | undefined> {
  let first!: Bytes;
  const send = (view: Bytes) => {
    first = view;
  };
  const { again, end } = await source.open({ scene, name: "cell", bytes, send });
  // `lease.use` on Bun has ended its view by now.
  const reads = again === undefined || first.length === 0 ? [] : [first, again()];
  reads[writesFirst ? 0 : 1]?.fill(0);
  const other = reads[writesFirst ? 1 : 0];
  const verdict = other && [other, again!()].map(view => compare(view, bytes)).find(one => one !== "whole");
  await end?.();
  return other && (verdict ?? "whole");
}

const verdicts: Record<string, string | undefined> = {};
for (const [name, source] of Object.entries(SOURCES)) {
  if (source.isShared) continue;
  // A further read is a copy at the first size, and a mapping at the second.
  for (const length of source.length === undefined ? [VIEW_BYTES, MiB] : [source.length]) {
    // The small store that spills has no room for several objects of the second size.
    if (length === MiB && name === "a spilled object") continue;
    for (const writesFirst of [true, false]) {
      const cell = `${name} | ${length} bytes | the ${writesFirst ? "first" : "second"} is written`;
      verdicts[cell] = await verdictOf(source, patternOf(0, length), writesFirst);
      scene.free();
    }
    await collect(1);
  }
}
writeSync(1, `${JSON.stringify(verdicts)}\n`);
scene.destroy();
