/** The refs that travel between nodes. Only this module knows how they are packed, for messages and for the core. */

import { Home, Remote } from "../../native/layout.ts";
import { REF_WORDS, type RefId, writeRef } from "../../native/ref-id.ts";
import { idText, type ObjectRef, type Origin, refAt } from "../../object/ref.ts";

/** A ref that names its object's home. Its `slot` is the one on that `node`. */
export interface RemoteRef extends RefId {
  readonly node: string;
}

/** Packed `RefId`s in a message. `unpackRefs` reads them. */
export type RefList = Uint32Array;

/** Packed `RemoteRef`s in a message: each is a `RefId`, followed by the low and the high half of the node id. */
export type RemoteRefList = Uint32Array;

/** A ref that a loop overwrites in each step, so that it allocates nothing. */
type Cursor = { -readonly [K in keyof RemoteRef]: RemoteRef[K] };

const REMOTE_WORDS = REF_WORDS + 2;
const ROW_WORDS = Remote.size / 4;
const ROW_NODE = (Remote.home + Home.node) / 4;
const ROW_HOME_SLOT = (Remote.home + Home.slot) / 4;

/** In the core, node 0 means this store. */
const HERE: Origin = { node: "0".repeat(16), slot: 0 };

/** The node id that was formatted last. Consecutive refs usually have the same home. */
let lastNode = { low: 0, high: 0, text: HERE.node };

/** Reads a packed node id, and formats it as it appears in ref strings. */
export function nodeAt(words: Uint32Array, at = 0): string {
  const low = words[at]!;
  const high = words[at + 1]!;
  if (low !== lastNode.low || high !== lastNode.high)
    lastNode = { low, high, text: high.toString(16).padStart(8, "0") + low.toString(16).padStart(8, "0") };
  return lastNode.text;
}

function writeNode(words: Uint32Array, at: number, node: string): void {
  words[at] = Number.parseInt(node.slice(8), 16);
  words[at + 1] = Number.parseInt(node.slice(0, 8), 16);
}

export function remoteRef(ref: RefId, { node, slot }: Origin): RemoteRef {
  const { a, b, c, d } = ref;
  return { slot, a, b, c, d, node };
}

/** Returns the ref string. */
export function remoteText(ref: RemoteRef): string {
  return `plasmid:${idText(ref)}@${ref.slot}/${ref.node}`;
}

export function newCursor(): Cursor {
  return { slot: 0, a: 0, b: 0, c: 0, d: 0, node: "" };
}

function readRef(ref: Cursor, words: Uint32Array, at: number): Cursor {
  ref.slot = words[at]!;
  ref.a = words[at + 1]! | 0;
  ref.b = words[at + 2]! | 0;
  ref.c = words[at + 3]! | 0;
  ref.d = words[at + 4]! | 0;
  return ref;
}

/** Returns the object's id as a short string, for use as a map key. */
export function refKey({ a, b, c, d }: RefId): string {
  return String.fromCharCode(a & 0xffff, a >>> 16, b & 0xffff, b >>> 16, c & 0xffff, c >>> 16, d & 0xffff, d >>> 16);
}

/** These return a fraction for a malformed list. */
export const refCount = (list: RefList): number => list.length / REF_WORDS;
export const remoteRefCount = (list: RemoteRefList): number => list.length / REMOTE_WORDS;

export function toRefList(refs: readonly RefId[]): RefList {
  const list = new Uint32Array(refs.length * REF_WORDS);
  for (let i = 0; i < refs.length; i++) writeRef(list, i * REF_WORDS, refs[i]!);
  return list;
}

export function refIn(list: RefList, index: number): ObjectRef {
  return refAt(list, index * REF_WORDS);
}

/** Visits the refs without allocating. `ref` is overwritten after each call, so use `weakCopyOf` to store it. */
export function forEachRef(list: RefList, visit: (ref: RefId, index: number) => void): void {
  const ref = newCursor();
  for (let i = 0; i * REF_WORDS < list.length; i++) visit(readRef(ref, list, i * REF_WORDS), i);
}

/** Leaves out the refs whose slot is 0. */
export function withKnownSlots(list: RefList): RefList {
  const hasSlot = (_: number, at: number) => list[at - (at % REF_WORDS)] !== 0;
  return list.every(hasSlot) ? list : list.filter(hasSlot);
}

export function toRemoteRefList(refs: readonly RemoteRef[]): RemoteRefList {
  const list = new Uint32Array(refs.length * REMOTE_WORDS);
  for (let i = 0; i < refs.length; i++) {
    writeRef(list, i * REMOTE_WORDS, refs[i]!);
    writeNode(list, i * REMOTE_WORDS + REF_WORDS, refs[i]!.node);
  }
  return list;
}

export function unpackRemoteRefs(list: RemoteRefList): RemoteRef[] {
  return Array.from({ length: remoteRefCount(list) }, (_, i) => {
    const ref = readRef(newCursor(), list, i * REMOTE_WORDS);
    ref.node = nodeAt(list, i * REMOTE_WORDS + REF_WORDS);
    return ref;
  });
}

/** Selects the refs to one node's objects. */
export function refsHomedAt(node: string, list: RemoteRefList): RefList {
  return list.length === 0 ? list : toRefList(unpackRemoteRefs(list).filter(ref => ref.node === node));
}

/** Returns a `plasmid_home`, by default that of this store's own objects. */
export function packHome({ node, slot }: Origin = HERE): Uint32Array {
  const words = new Uint32Array(Home.size / 4);
  writeNode(words, Home.node >> 2, node);
  words[Home.slot >> 2] = slot;
  return words;
}

/** An array of `plasmid_remote`, describing remote objects or fetch requests. */
export class RemoteRows {
  readonly words: Uint32Array;

  constructor(count: number) {
    this.words = new Uint32Array(count * ROW_WORDS);
  }

  set(i: number, ref: RemoteRef): this {
    writeRef(this.words, i * ROW_WORDS, ref);
    writeNode(this.words, i * ROW_WORDS + ROW_NODE, ref.node);
    this.words[i * ROW_WORDS + ROW_HOME_SLOT] = ref.slot;
    return this;
  }

  /** The ref of row `i` in this store. */
  ref(i: number): ObjectRef {
    return refAt(this.words, i * ROW_WORDS);
  }

  /** Whether the object of row `i` has its home on another node. */
  isRemote(i: number): boolean {
    return this.words[i * ROW_WORDS + ROW_NODE] !== 0 || this.words[i * ROW_WORDS + ROW_NODE + 1] !== 0;
  }

  remote(i: number, into = newCursor()): RemoteRef {
    readRef(into, this.words, i * ROW_WORDS);
    into.slot = this.words[i * ROW_WORDS + ROW_HOME_SLOT]!;
    into.node = nodeAt(this.words, i * ROW_WORDS + ROW_NODE);
    return into;
  }

  /** `status` is the outcome of `plasmid_promise`: 0, or an error code. `ref` is the slot in this store. */
  field(i: number, name: "ref" | "state" | "token" | "status" | "priority" | "kept"): number {
    const word = this.words[i * ROW_WORDS + (Remote[name] >> 2)]!;
    return name === "status" ? word | 0 : word;
  }
}
