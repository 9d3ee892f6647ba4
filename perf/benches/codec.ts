/**
 * Compares our codec with each competing serializer (peer) on one data set. Each comparison runs in several fresh
 * processes, because timings vary more between processes than between rounds. Only one process is used in a quick run,
 * or if there is no speed goal against the peer.
 */
import { join } from "node:path";
import { findPython } from "../../scripts/tools/python.ts";
import { DATA } from "../codec/data.ts";
import { GOALS } from "../codec/goals.ts";
import type { Outcome } from "../codec/head-to-head.ts";
import { COPIES, PEERS, TEXT_PEERS } from "../codec/implementations.ts";
import { quick, times } from "../run/bench.ts";
import { report } from "../run/row.ts";
import { exactly, sampleOf } from "../stats/sample.ts";

const CODEC_DIRECTORY = join(import.meta.dir, "..", "codec");
const PROCESSES = times(3, 1);
const QUICK = { PLASMID_PERF_QUICK: "1" };
const PLAIN = "plasmid";
const REUSED_BUFFER = "plasmid, into a kept buffer";
/**
 * Target times in µs with out-of-band buffers. They assume a machine on which Python's pickle 5 takes 151 µs to encode
 * and 93 µs to decode.
 */
const OUT_OF_BAND_US = { encode: 12, decode: 15 };
const OUT_OF_BAND = "plasmid, out of band";

/** The name of a dummy competitor that does nothing, used to measure our codec alone. */
const NO_PEER = "nobody";

const data = process.argv[2]!;
const { about, binaryOnly = false } = DATA[data]!;
for (const peer of Object.keys(PEERS)) {
  // A quick run skips the serializers against which there is no speed goal.
  if (!COPIES.includes(peer) && (!quick || peer in GOALS)) await compare(PLAIN, peer, GOALS[peer]?.[data]);
}
if (data === "d") {
  await compare(PLAIN, "copy, fresh", [0.9, 0.9]);
  await compare(REUSED_BUFFER, "copy, warm", [0.9]);
  await comparePickle();
}

async function compare(ours: string, peer: string, goals: readonly number[] = []): Promise<void> {
  const outcomes: Outcome[] = [];
  const isQuick = !COPIES.includes(peer) && !(peer in GOALS);
  if (binaryOnly && TEXT_PEERS.includes(peer)) {
    const side = { what: `${peer} (skipped: text format)`, measured: exactly(Number.NaN) };
    report({ what: `${data}: ${about}`, unit: "µs", measured: exactly(Number.NaN), limit: side });
    return;
  }
  for (let i = 0; i < (isQuick ? 1 : PROCESSES); i++) outcomes.push(await headToHead(ours, peer, isQuick ? QUICK : {}));
  const [first] = outcomes as [Outcome];
  const what = `${data}: ${about}`;
  if (first.peer !== "right") {
    const side = { what: `${peer} (${first.peer})`, measured: exactly(Number.NaN) };
    report({ what, unit: "µs", measured: exactly(Number.NaN), limit: side });
    return;
  }
  for (const [side, direction] of (["encode", "decode"] as const).entries()) {
    const pairs = outcomes.flatMap(({ [direction]: [mine, theirs] = [[], []] }) =>
      mine.map((ns, i) => [ns, theirs[i]!] as const),
    );
    // A warm copy has no counterpart to decoding.
    if (pairs.length === 0 || (peer === "copy, warm" && direction === "decode")) continue;
    const ratio = sampleOf(pairs.map(([mine, theirs]) => theirs / mine));
    const goal = goals[side];
    report({
      what: `${what}, ${first.decode === undefined ? "both ways" : direction}${ours === PLAIN ? "" : ours.slice(PLAIN.length)}`,
      unit: "µs",
      ...(first.bytes[0] > 0 && { bytes: first.bytes[0] }),
      measured: sampleOf(pairs.map(([mine]) => mine / 1000)),
      limit: { what: peer, measured: sampleOf(pairs.map(([, theirs]) => theirs / 1000)) },
      ratio,
      ...(goal !== undefined && { goal: `at least ${goal}`, reached: ratio.median >= goal }),
      ...(direction === "encode" && { note: `${first.bytes[0]} bytes; ${peer} ${first.bytes[1]}` }),
    });
  }
}

async function headToHead(ours: string, peer: string, env = {}): Promise<Outcome> {
  return JSON.parse(
    await outputOf([process.execPath, join(CODEC_DIRECTORY, "head-to-head.ts"), data, ours, peer], env),
  );
}

/** Compares out-of-band buffers with CPython's pickle 5, if Python and numpy are installed. */
async function comparePickle(): Promise<void> {
  const python = findPython("numpy");
  const pickles: number[][] = [];
  const mine: Outcome[] = [];
  for (let i = 0; i < PROCESSES; i++) {
    mine.push(await headToHead(OUT_OF_BAND, NO_PEER));
    const text = python === undefined ? null : await outputOf([python, join(CODEC_DIRECTORY, "pickle5.py")]);
    if (text !== null) pickles.push(JSON.parse(text));
  }
  for (const [side, direction] of (["encode", "decode"] as const).entries()) {
    const limitUs = OUT_OF_BAND_US[direction];
    const measured = sampleOf(mine.flatMap(outcome => outcome[direction]![0]).map(ns => ns / 1000));
    const theirs = pickles.length === 0 ? null : sampleOf(pickles.map(pair => pair[side]! / 1000));
    report({
      what: `d: ${about}, ${direction}, out of band`,
      unit: "µs",
      measured,
      limit: {
        what: theirs === null ? "pickle 5: no python3 with numpy here" : "pickle 5",
        measured: theirs ?? exactly(Number.NaN),
      },
      ...(theirs !== null && { ratio: exactly(theirs.median / measured.median) }),
      goal: `under ${limitUs} µs`,
      reached: measured.median < limitUs,
    });
  }
}

async function outputOf(command: string[], env = {}): Promise<string> {
  const child = Bun.spawn(command, { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "inherit"] });
  const text = await child.stdout.text();
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed`);
  return text;
}
