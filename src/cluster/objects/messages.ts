/** What nodes send each other. Every field is checked, because a peer may be damaged, or of another version. */

import { ClusterProtocolError } from "./protocol-error.ts";

/** The most refs of one request. */
export const MOST_REFS = 1_048_576;

/** Objects up to this size travel inside of the answer that describes them. */
export const INLINE_BYTES = 65_536;

/** The words of a ref between nodes: the slot at its home, the id, and the home's number. */
export const REMOTE_WORDS = 7;

/** The words of a ref to an object of the node that is asked: slot and id. */
export const REF_WORDS = 5;

/** The answer to one ref. */
export type ObjectAnswer =
  | { state: "freed" | "lost" | "unsealed" }
  /** The node has it, but cannot read it. */
  | { state: "failed"; reason: string }
  | {
      state: "sealed";
      /** Bytes of the encoded value. */
      inband: number;
      /** The lengths of the buffers. */
      buffers: number[];
      /** The refs that the value contains, seven words each. */
      references: Uint32Array;
      /** The encoded value and the buffers, if they are small. */
      payload?: Uint8Array;
    };

/** The answers to many refs. Small objects without buffers and refs are packed, because a record for each costs more than its bytes. */
export interface PackedAnswers {
  /** For each ref the bytes of its encoded value in `payload`; -1: the next one of `objects` is its answer. */
  small: Int32Array;
  payload: Uint8Array;
  objects: ObjectAnswer[];
}

/** `POST /v1/cluster/objects`: the asker refers to these objects from now on. */
export interface ObjectsRequest {
  refs: Uint32Array;
  /** Grows with each request of the asker. */
  at: number;
}

/** `POST /v1/cluster/references`: refs to objects of the node that is asked, five words each. */
export interface ReferencesRequest {
  /** Grows with each request of the asker. */
  at: number;
  /** The asker has no other refs than those of `add` and `cache`. */
  whole: boolean;
  /** The asker needs them. */
  add: Uint32Array;
  /** The asker has copies that nobody needs. It only wants to know if they are freed. */
  cache: Uint32Array;
  drop: Uint32Array;
  /** Objects that the asker has freed for everybody. */
  free: Uint32Array;
}

/** `POST /v1/cluster/freed` and `/v1/cluster/ready`: objects of the sender, five words each, that were freed or are there now. */
export interface RefsMessage {
  refs: Uint32Array;
}

function fail(what: string): never {
  throw new ClusterProtocolError(what);
}

function record(value: unknown): Record<string, unknown> {
  return typeof value === "object" && value !== null ? (value as Record<string, unknown>) : fail("it is no object");
}

function words(value: unknown, size: number, name: string): Uint32Array {
  if (value instanceof Uint32Array && value.length % size === 0 && value.length / size <= MOST_REFS) return value;
  return fail(`${name} is no list of refs`);
}

function whole(value: unknown, name: string): number {
  return Number.isSafeInteger(value) && (value as number) >= 0 ? (value as number) : fail(`${name} is no length`);
}

/** @throws ClusterProtocolError */
export function checkObjectsRequest(body: unknown): ObjectsRequest {
  const { refs, at } = record(body);
  return { refs: words(refs, REF_WORDS, "refs"), at: whole(at, "at") };
}

/** @throws ClusterProtocolError */
export function checkReferencesRequest(body: unknown): ReferencesRequest {
  const { at, whole: isWhole, add, cache, drop, free } = record(body);
  return {
    at: whole(at, "at"),
    whole: isWhole === true,
    add: words(add, REF_WORDS, "add"),
    cache: words(cache, REF_WORDS, "cache"),
    drop: words(drop, REF_WORDS, "drop"),
    free: words(free, REF_WORDS, "free"),
  };
}

/** @throws ClusterProtocolError */
export function checkRefsMessage(body: unknown): RefsMessage {
  return { refs: words(record(body).refs, REF_WORDS, "refs") };
}

/** The objects of one node (five words each) among `remotes` (seven words each). */
export function refsOf(node: string, remotes: Uint32Array): Uint32Array {
  if (remotes.length === 0) return remotes;
  const low = Number.parseInt(node.slice(8), 16);
  const high = Number.parseInt(node.slice(0, 8), 16);
  const refs = new Uint32Array((remotes.length / REMOTE_WORDS) * REF_WORDS);
  let count = 0;
  for (let at = 0; at < remotes.length; at += REMOTE_WORDS) {
    if (remotes[at + 5] !== low || remotes[at + 6] !== high) continue;
    for (let word = 0; word < REF_WORDS; word++) refs[count++] = remotes[at + word]!;
  }
  return refs.subarray(0, count);
}

const NO_REFERENCES = new Uint32Array(0);

/** The answers to `count` refs. @throws ClusterProtocolError */
export function checkObjectAnswers(body: unknown, count: number): PackedAnswers {
  const { small, payload, objects } = record(body);
  if (
    !(small instanceof Int32Array && payload instanceof Uint8Array && Array.isArray(objects)) ||
    small.length !== count
  )
    return fail(`it has no ${count} objects`);
  let bytes = 0;
  let others = 0;
  for (const length of small) {
    if (length < 0) others++;
    else bytes += length;
  }
  if (bytes !== payload.length || others !== objects.length) return fail("its objects have other lengths");
  return { small, payload, objects: objects.map(checkObjectAnswer) };
}

/** Returns one answer for each ref. */
export function unpackAnswers({ small, payload, objects }: PackedAnswers): ObjectAnswer[] {
  let at = 0;
  let others = 0;
  return Array.from(small, (inband): ObjectAnswer => {
    if (inband < 0) return objects[others++]!;
    at += inband;
    return {
      state: "sealed",
      inband,
      buffers: [],
      references: NO_REFERENCES,
      payload: payload.subarray(at - inband, at),
    };
  });
}

function checkObjectAnswer(answer: unknown): ObjectAnswer {
  const { state, inband, buffers, references, payload, reason } = record(answer);
  if (state === "freed" || state === "lost" || state === "unsealed") return { state };
  if (state === "failed") return { state, reason: String(reason) };
  if (state !== "sealed" || !Array.isArray(buffers)) return fail("an object has no state");
  const lengths = buffers.map(length => whole(length, "a buffer's length"));
  const bytes = lengths.reduce((sum, length) => sum + length, whole(inband, "inband"));
  if (payload !== undefined && !(payload instanceof Uint8Array && payload.length === bytes))
    return fail("an object has another length than its description");
  const refs = words(references, REMOTE_WORDS, "references");
  return {
    state,
    inband: inband as number,
    buffers: lengths,
    references: refs,
    ...(payload !== undefined && { payload }),
  };
}
