/**
 * `bun perf/codec/head-to-head.ts DATA OURS PEER`: alternates between our codec and a competing serializer (the peer)
 * on one data set. Prints a JSON line with both timings, and whether the peer round-trips the value.
 */
import { quick } from "../run/bench.ts";
import { NotInstalled } from "../run/installed.ts";
import { inRounds } from "../run/rounds.ts";
import { sampleOf } from "../stats/sample.ts";
import { DATA } from "./data.ts";
import { COPIES, type Implementation, OURS, PEERS } from "./implementations.ts";
import { NPM_DATA } from "./npm-data.ts";
import { isSame } from "./same.ts";

/**
 * The result of one comparison process. Timings are in ns. A full run reports only the median of the rounds; a quick
 * run reports every round, because it uses a single process.
 */
export interface Outcome {
  /** Whether the competing serializer round-trips the value: "wrong" if the value changes, "cannot" if it throws. */
  peer: "right" | "wrong" | "cannot" | "not installed";
  encode?: [ours: number[], peer: number[]];
  decode?: [ours: number[], peer: number[]];
  /** The size of our encoded output and of the competitor's; 0 if the output is neither a string nor bytes. */
  bytes: [number, number];
}

const ROUNDS = 30;

export async function headToHead(data: string, oursName: string, peerName: string): Promise<Outcome> {
  const value = await (NPM_DATA[data] ?? DATA[data])!.make();
  const ours = OURS[oursName]!();
  if (check(ours, value) !== "right") throw new Error(`${oursName} does not round-trip ${data}`);
  const peer = await loadPeer(peerName);
  if (peer === undefined) return { peer: "not installed", bytes: [0, 0] };
  const verdict = COPIES.includes(peerName) ? "right" : check(peer, value);
  if (verdict !== "right") return { peer: verdict, bytes: [0, 0] };
  try {
    return await timeBoth(ours, peer, value);
  } catch (error) {
    // A recursive serializer can pass the first check and still overflow the stack later, because JIT-compiled code has
    // larger frames.
    if (error instanceof RangeError) return { peer: "cannot", bytes: [0, 0] };
    throw error;
  }
}

/** Loads a competing serializer. Returns undefined if it is not installed. */
async function loadPeer(peer: string): Promise<Implementation | undefined> {
  try {
    return await PEERS[peer]!();
  } catch (error) {
    if (error instanceof NotInstalled) return undefined;
    throw error;
  }
}

async function timeBoth(ours: Implementation, peer: Implementation, value: unknown): Promise<Outcome> {
  const [mine, theirs] = [ours.encode(value), peer.encode(value)];
  const bytes: [number, number] = [sizeOf(mine), sizeOf(theirs)];
  // Some competitors, such as structuredClone, only do a whole round trip. Time our encode plus decode against that.
  if (peer.decode === undefined) {
    const encode = await timeAlternating(
      () => ours.decode!(ours.encode(value) as never),
      () => peer.encode(value),
    );
    return { peer: "right", encode, bytes };
  }
  const encode = await timeAlternating(
    () => ours.encode(value),
    () => peer.encode(value),
  );
  const encoded = copyOf(mine);
  const decode = await timeAlternating(
    () => ours.decode!(encoded as never),
    () => peer.decode!(theirs as never),
  );
  return { peer: "right", encode, decode, bytes };
}

function check(one: Implementation, value: unknown): Outcome["peer"] {
  try {
    const encoded = one.encode(value);
    return isSame(value, one.decode === undefined ? encoded : one.decode(encoded as never)) ? "right" : "wrong";
  } catch {
    return "cannot";
  }
}

async function timeAlternating(ours: () => unknown, peer: () => unknown): Promise<[number[], number[]]> {
  const times = await inRounds({ ours: repeat(ours), peer: repeat(peer) }, ROUNDS);
  if (quick) return [times.ours, times.peer];
  return [[sampleOf(times.ours).median], [sampleOf(times.peer).median]];
}

function repeat(call: () => unknown): (count: number) => void {
  return count => {
    for (let i = 0; i < count; i++) call();
  };
}

/** Copies encoded bytes, because the next encoding may reuse their buffer. */
function copyOf(encoded: unknown): unknown {
  return encoded instanceof Uint8Array ? encoded.slice() : encoded;
}

function sizeOf(encoded: unknown): number {
  if (typeof encoded === "string") return Buffer.byteLength(encoded);
  return (encoded as Uint8Array | undefined)?.byteLength ?? 0;
}

if (import.meta.main) {
  const [data, ours, peer] = process.argv.slice(2) as [string, string, string];
  console.log(JSON.stringify(await headToHead(data, ours, peer)));
}
