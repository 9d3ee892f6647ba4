/**
 * Compares our codec with each competing serializer (peer) on one data set. Each comparison runs in several fresh
 * processes, because timings vary more between processes than between rounds. Only one process is used in a quick run,
 * or against a minor peer.
 */
import { join } from "node:path";
import { findPython } from "../../scripts/tools/python.ts";
import { DATA } from "../codec/data.ts";
import type { Outcome } from "../codec/head-to-head.ts";
import { COPIES, PEERS, TEXT_PEERS } from "../codec/implementations.ts";
import { NPM_DATA } from "../codec/npm-data.ts";
import { headToHead, outputOf, pairsOf } from "../codec/spawn.ts";
import { quick, times } from "../run/bench.ts";
import { report } from "../run/report.ts";
import { exactly, sampleOf } from "../stats/sample.ts";

const CODEC_DIRECTORY = join(import.meta.dir, "..", "codec");
const PROCESSES = times(3, 1);
const QUICK = { PLASMID_PERF_QUICK: "1" };
const PLAIN = "plasmid";
const WITHOUT_IDENTITY = "plasmid, without identity";
const MAIN_PEERS = ["msgpackr", "bun:jsc", "JSON"];
const RECORDS = "msgpackr, records";
const REUSED_BUFFER = "plasmid, into a kept buffer";
const OUT_OF_BAND = "plasmid, out of band";

/** The name of a dummy competitor that does nothing, used to measure our codec alone. */
const NO_PEER = "nobody";

const data = process.argv[2]!;
const { about, binaryOnly = false } = (NPM_DATA[data] ?? DATA[data])!;
if (data in NPM_DATA) {
  for (const peer of MAIN_PEERS) await compare(PLAIN, peer);
  await compare(WITHOUT_IDENTITY, RECORDS);
} else {
  for (const peer of Object.keys(PEERS)) {
    if (COPIES.includes(peer) || peer === RECORDS) continue;
    const isMinor = !MAIN_PEERS.includes(peer);
    if (!quick || !isMinor) await compare(PLAIN, peer, isMinor);
  }
}
if (data === "typed-arrays") {
  await compare(PLAIN, "copy, fresh");
  await compare(REUSED_BUFFER, "copy, warm");
  await comparePickle();
}

async function compare(ours: string, peer: string, isQuick = false): Promise<void> {
  const outcomes: Outcome[] = [];
  const variant = ours.slice(PLAIN.length);
  if (binaryOnly && TEXT_PEERS.includes(peer)) {
    const side = { what: `${peer} (skipped: text format)`, measured: exactly(Number.NaN) };
    report({ what: about, unit: "µs", measured: exactly(Number.NaN), limit: side });
    return;
  }
  for (let i = 0; i < (isQuick ? 1 : PROCESSES); i++)
    outcomes.push(await headToHead(data, ours, peer, isQuick ? QUICK : {}));
  const [first] = outcomes as [Outcome];
  if (first.peer !== "right") {
    const side = { what: `${peer} (${first.peer})`, measured: exactly(Number.NaN) };
    report({ what: about, unit: "µs", measured: exactly(Number.NaN), limit: side });
    return;
  }
  for (const direction of ["encode", "decode"] as const) {
    const pairs = pairsOf(outcomes, direction);
    // A warm copy has no counterpart to decoding.
    if (pairs.length === 0 || (peer === "copy, warm" && direction === "decode")) continue;
    const ratio = sampleOf(pairs.map(([mine, theirs]) => theirs / mine));
    report({
      what: `${about}, ${first.decode === undefined ? "both ways" : direction}${variant}`,
      unit: "µs",
      ...(first.bytes[0] > 0 && { bytes: first.bytes[0] }),
      measured: sampleOf(pairs.map(([mine]) => mine / 1000)),
      limit: { what: peer, measured: sampleOf(pairs.map(([, theirs]) => theirs / 1000)) },
      ratio,
      ...(direction === "encode" && { note: `${first.bytes[0]} bytes; ${peer} ${first.bytes[1]}` }),
    });
  }
  if (data in NPM_DATA && peer.startsWith("msgpackr")) {
    const limit = { what: peer, measured: exactly(first.bytes[1]) };
    report({ what: `${about}, size${variant}`, unit: "bytes", measured: exactly(first.bytes[0]), limit });
  }
}

/** Compares out-of-band buffers with CPython's pickle 5, if Python and numpy are installed. */
async function comparePickle(): Promise<void> {
  const python = findPython("numpy");
  const pickles: number[][] = [];
  const mine: Outcome[] = [];
  for (let i = 0; i < PROCESSES; i++) {
    mine.push(await headToHead(data, OUT_OF_BAND, NO_PEER));
    const text = python === undefined ? null : await outputOf([python, join(CODEC_DIRECTORY, "pickle5.py")]);
    if (text !== null) pickles.push(JSON.parse(text));
  }
  for (const [side, direction] of (["encode", "decode"] as const).entries()) {
    const measured = sampleOf(mine.flatMap(outcome => outcome[direction]![0]).map(ns => ns / 1000));
    const theirs = pickles.length === 0 ? null : sampleOf(pickles.map(pair => pair[side]! / 1000));
    report({
      what: `${about}, ${direction}, out of band`,
      unit: "µs",
      measured,
      limit: {
        what: theirs === null ? "pickle 5: no python3 with numpy here" : "pickle 5",
        measured: theirs ?? exactly(Number.NaN),
      },
    });
  }
}
