/**
 * Puts frames of 8 MiB into a new store with default options, with `using ref = store.put(frame)`, against a loop that
 * frees each frame. There is no warm-up, because the difference is in the pages that a loop touches for the first time.
 * A quick run leaves Node.js out.
 */
import { quick } from "../run/bench.ts";
import { MIB, measure, RUNTIMES, reportCollections, reportMemory, reportRate } from "../run/frames.ts";

const STREAM = { frameBytes: 8 * MIB, warmUps: 0, frames: quick ? 128 : 256, records: 0 };

const series = await measure(
  STREAM,
  RUNTIMES.flatMap(runtime => (["using", "free"] as const).map(way => ({ way, runtime }))),
);
for (const runtime of RUNTIMES) {
  const [disposing, freeing] = series.filter(each => each.runtime === runtime);
  const what = `put of 8 MiB with using, ${runtime}`;
  reportRate(what, disposing!, "put and free", freeing!);
  reportMemory(what, disposing!);
  reportCollections(what, disposing!, STREAM);
  reportMemory(`put and free of 8 MiB, ${runtime}`, freeing!);
}
