/**
 * Breaks the time of a put and of a get down into steps, such as encoding and the call into C. Each step is timed
 * separately, and the overhead of the timing loop is subtracted.
 */

import { type Pointer, ptr, toArrayBuffer } from "bun:ffi";
import { randomUUID } from "node:crypto";
import { do_not_optimize } from "mitata";
import { Decoder, Encoder } from "../../src/codec/index.ts";
import { Store } from "../../src/index.ts";
import { Segment } from "../../src/native/segment.ts";
import { openSettings } from "../../src/store/options.ts";
import { directory } from "../run/bench.ts";
import { nothing } from "../run/limits.ts";
import { report } from "../run/report.ts";
import { inRounds } from "../run/rounds.ts";
import { formatNumber } from "../stats/format.ts";
import { exactly, sampleOf } from "../stats/sample.ts";

const VALUE = { id: 7, b: "xyz" };
const options = { capacity: "16MiB" };
const name = `bench-${randomUUID()}`;
const store = Store.open(name, { directory, ...options });
// Open the store a second time to call the core directly. Keep the Segment referenced, or garbage collection closes it.
const segment = Segment.open(directory, name, openSettings(options));
const { core, at, data } = segment;
const ref = store.put(VALUE, { pin: true });

const encoder = new Encoder();
const decoder = new Decoder();
const bytes = encoder.encode(VALUE);
const viewOf = toArrayBuffer as (at: Pointer, offset: number, bytes: number) => ArrayBuffer;
const backing = new Uint8Array(8);
const backingAt = ptr(backing);
const zeroBytes = encoder.encodeInto(0, data);

const each =
  <T>(call: () => T) =>
  (count: number) => {
    for (let i = 0; i < count; i++) do_not_optimize(call());
  };
const ns = await inRounds({
  loop: each(() => 0),
  call: each(() => nothing(1, 2, 3, 4)),
  peekCore: each(() => core.plasmid_peek(at, ref.slot, ref.a, ref.b, ref.c, ref.d)),
  decode: each(() => decoder.decode(bytes)),
  peek: each(() => store.peek(ref)),
  encode: each(() => encoder.encodeInto(0, data)),
  putCore: each(() => {
    encoder.encodeInto(0, data);
    core.plasmid_forget(at, core.plasmid_put_small(at, zeroBytes));
  }),
  buffer: each(() => viewOf(backingAt, 0, 1)),
  put: each(() => store.put(0)),
});
segment.close();
store.close();
Store.destroy(name, { directory });

const loop = sampleOf(ns.loop).median;
const median = (key: keyof typeof ns) => Math.max(0, sampleOf(ns[key]).median - loop);
const rest = (whole: number, ...parts: number[]) =>
  Math.max(
    0,
    parts.reduce((left, part) => left - part, whole),
  );

function reportSteps(whole: string, total: number, steps: Record<string, number>): void {
  for (const [step, value] of Object.entries(steps)) {
    report({
      what: `${whole}: ${step}`,
      unit: "ns",
      measured: exactly(value),
      note: `${formatNumber((100 * value) / total)}% of it`,
    });
  }
  report({ what: whole, unit: "ns", measured: exactly(total) });
}

report({ what: "loop overhead, subtracted from each", unit: "ns", measured: exactly(loop) });
const lookupNs = rest(median("peekCore"), median("call"));
reportSteps("one get (peek of 10 bytes)", median("peek"), {
  "the call into C": median("call"),
  "find, copy out, check again": lookupNs,
  decode: median("decode"),
  "the rest: checks, exchange": rest(median("peek"), median("call"), lookupNs, median("decode")),
});
const coreNs = rest(median("putCore"), median("encode"), 2 * median("call"));
reportSteps("one put (put(0), its ref dropped)", median("put"), {
  encode: median("encode"),
  "the call into C": median("call"),
  "entry, copy, seal; ending the ref and the object": coreNs,
  "an ArrayBuffer for the ref": median("buffer"),
  "the rest: the ref itself, the collector": rest(
    median("put"),
    median("encode"),
    median("call"),
    coreNs,
    median("buffer"),
  ),
});
