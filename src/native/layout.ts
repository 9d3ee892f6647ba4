/** Byte offsets of the structs in plasmid.h. `spec/native/layout.spec.ts` checks them against the C compiler. */
import { type ProcessId, processId } from "../base/system/process-id.ts";

/** Byte offsets of the fields of the C struct `plasmid_options`, and its total `size`. */
export const Options = {
  capacity: 0,
  maxObjects: 8,
  maxClients: 12,
  lockTimeoutMs: 16,
  flags: 20,
  quota: 24,
  spillFolders: 32,
  spillLimit: 40,
  spillFileBytes: 48,
  spillCount: 56,
  size: 64,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_exchange`, and its total `size`. */
export const Exchange = {
  ref: 0,
  inband: 20,
  buffers: 24,
  references: 28,
  inbandToken: 32,
  mustCopy: 36,
  inbandAt: 40,
  rows: 48,
  referenceRows: 56,
  name: 64,
  data: 576,
  size: 576 + 65536,
} as const;

/** PLASMID_NAME_BYTES: maximum length of a name, in UTF-8 bytes. */
export const NAME_BYTES = 512;

/** Returned by `plasmid_open` as a warning: the store's file is a copy taken while in use, so it may be corrupt. */
export const COPIED_IN_USE = 1;

/** `PLASMID_OPTIONS_UNMET`: a bit in the result of `plasmid_open`. */
export const OPTIONS_UNMET = 2;

/** PLASMID_DATA_BYTES: the size of `exchange.data`. */
export const DATA_BYTES = 65536;

/** Field offsets and total size of the C struct `plasmid_ref`: a table slot, then an id of four 32-bit words. */
export const Ref = { slot: 0, id: 4, size: 20 } as const;

/** Byte offsets of the fields of the C struct `plasmid_buffer_row`, and its total `size`. */
export const BufferRow = { address: 0, bytes: 8, context: 16, size: 24 } as const;

/** Byte offsets of the fields of the C struct `plasmid_reference_row`, and its total `size`. */
export const ReferenceRow = { ref: 0, group: 20, context: 24, size: 32 } as const;

/** Byte offsets of the fields of the C struct `plasmid_span`, and its total `size`. */
export const Span = { address: 0, bytes: 8, size: 16 } as const;

/** Byte offsets of the fields of the C struct `plasmid_packed_item`, and its total `size`. */
export const PackedItem = { ttlMs: 0, inbandBytes: 4, nameBytes: 8, isStored: 10, size: 12 } as const;

/** Byte offsets of the fields of the C struct `plasmid_item`, and its total `size`. */
export const Item = {
  inband: 0,
  buffers: 8,
  references: 16,
  name: 24,
  inbandBytes: 32,
  bufferCount: 36,
  referenceCount: 40,
  nameBytes: 44,
  flags: 48,
  token: 52,
  ref: 56,
  status: 76,
  room: 80,
  context: 88,
  size: 96,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_stats`, and its total `size`. */
export const Stats = {
  capacity: 0,
  committed: 8,
  used: 16,
  largest: 24,
  metadata: 32,
  file: 40,
  sealedTotal: 48,
  evictedTotal: 56,
  freedTotal: 64,
  recoveredTotal: 72,
  reapedTotal: 80,
  quarantinedTotal: 88,
  quota: 96,
  charged: 104,
  spilledTotal: 112,
  restoredTotal: 120,
  spilledBytes: 128,
  diskBytes: 136,
  forcedCollections: 144,
  forcedCollectionMs: 152,
  forcedYoungCollections: 160,
  forcedYoungCollectionMs: 168,
  objects: 176,
  evictable: 180,
  maxObjects: 184,
  maxClients: 188,
  clients: 192,
  leases: 196,
  handles: 200,
  tokens: 204,
  subscribers: 208,
  spilled: 212,
  spillFiles: 216,
  spillDirectories: 220,
  checksums: 224,
  size: 232,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_disk_place`, and its total `size`. */
export const DiskPlace = {
  offset: 0,
  bytes: 8,
  inband: 24,
  buffers: 28,
  references: 32,
  path: 176,
  size: 752,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_payload_check`, and its total `size`. */
export const PayloadCheck = { bytes: 0, verified: 8, unchecked: 12, cursor: 16, size: 24 } as const;

/** Byte offsets of the fields of the C struct `plasmid_object_row`, and its total `size`. */
export const ObjectRow = {
  ref: 0,
  state: 20,
  bytes: 24,
  extent: 32,
  madeMs: 40,
  pins: 48,
  contained: 52,
  references: 56,
  leases: 60,
  handles: 64,
  creator: 68,
  nameBytes: 72,
  mine: 76,
  name: 80,
  creatorNamespace: 592,
  nameOrder: 596,
  size: 600,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_heap_part`, and its total `size`. */
export const HeapPart = { kept: 0, cache: 8, size: 16 } as const;

/** Byte offsets of the fields of the C struct `plasmid_hold_sum`, and its total `size`. */
export const HoldSum = { bytes: 0, count: 8, oldestS: 12, size: 16 } as const;

/** Byte offsets of the fields of the C struct `plasmid_process`, and its total `size`. */
export const Process = { pid: 0, pidNamespace: 4, size: 8 } as const;

/** Reads the process from a struct that starts at byte `at`. `fields` are the offsets of that struct. */
export function processAt(words: Uint32Array, at: number, fields: { pid: number; pidNamespace: number }): ProcessId {
  return processId(words[(at + fields.pid) >> 2]!, words[(at + fields.pidNamespace) >> 2]);
}

/** Byte offsets of the fields of the C struct `plasmid_holder_row`, and its total `size`. */
export const HolderRow = { pid: 0, leased: 8, handled: 24, draft: 40, pidNamespace: 56, size: 64 } as const;

/** Byte offsets of the fields of the C struct `plasmid_wait_row`, and its total `size`. */
export const WaitRow = { pid: 0, waits: 4, pidNamespace: 8, size: 12 } as const;

/** Byte offsets of the fields of the C struct `plasmid_gc_row`, and its total `size`. */
export const GcRow = { fullUs: 0, youngUs: 8, full: 16, young: 20, pid: 24, pidNamespace: 28, size: 32 } as const;

/** Byte offsets of the fields of the C struct `plasmid_hold_row`, and its total `size`. */
export const HoldRow = { pid: 0, kind: 4, count: 8, pidNamespace: 12, size: 16 } as const;

/** Byte offsets of the fields of the C struct `plasmid_home`, and its total `size`. */
export const Home = { node: 0, slot: 8, size: 16 } as const;

/** Byte offsets of the fields of the C struct `plasmid_remote`, and its total `size`. */
export const Remote = {
  ref: 0,
  state: 20,
  home: 24,
  token: 40,
  status: 44,
  priority: 48,
  kept: 52,
  size: 56,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_event_row`, and its total `size`. */
export const EventRow = {
  number: 0,
  atMs: 8,
  bytes: 16,
  ref: 24,
  pid: 44,
  kind: 48,
  nameBytes: 52,
  name: 56,
  pidNamespace: 568,
  size: 576,
} as const;

/**
 * PLASMID_CHUNK_BYTES: payloads are sent to other nodes in checksummed chunks of this size. An interrupted transfer
 * resumes at a chunk boundary.
 */
export const CHUNK_BYTES = 1048576;

/** PLASMID_LENT_BYTES: transfers of at least this size are zero-copy; the receiver then closes the connection. */
export const LENT_BYTES = 16777216;

/** Byte offsets of the fields of the C struct `plasmid_receive`, and its total `size`. */
export const Receive = {
  host: 0,
  request: 8,
  destinations: 16,
  offset: 24,
  requestBytes: 32,
  destinationCount: 36,
  port: 40,
  connectMs: 44,
  idleMs: 48,
  flags: 52,
  size: 56,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_received`, and its total `size`. */
export const Received = { bytes: 0, status: 8, bodyBytes: 12, body: 16, size: 528 } as const;

/** Byte offsets of the fields of the C struct `plasmid_send`, and its total `size`. */
export const Send = {
  host: 0,
  parts: 8,
  sums: 16,
  offset: 24,
  partCount: 32,
  port: 36,
  ownPort: 40,
  idleMs: 44,
  size: 48,
} as const;

const TWO_32 = 4294967296;

/** Reads the u64 at byte offset `at` (a multiple of 4) as a number; exact below 2^53. */
export function u64(words: Uint32Array, at: number): number {
  return words[at >> 2]! + words[(at >> 2) + 1]! * TWO_32;
}

/** Writes an integer below 2^53 as the u64 at byte offset `at` (a multiple of 4). */
export function setU64(words: Uint32Array, at: number, value: number): void {
  words[at >> 2] = value >>> 0;
  words[(at >> 2) + 1] = (value / TWO_32) >>> 0;
}

/** Byte offsets of the fields of the C struct `plasmid_structure`, and its total `size`. */
export const Structure = {
  bytes: 0,
  at: 8,
  context: 16,
  references: 24,
  first: 28,
  flags: 32,
  made: 36,
  ref: 40,
  size: 64,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_claimed`, and its total `size`. */
export const Claimed = { token: 0, row: 8, pid: 12, pidNamespace: 16, size: 24 } as const;

/** Byte offsets of the fields of the C struct `plasmid_claim_row`, and its total `size`. */
export const ClaimRow = {
  token: 0,
  key: 8,
  pid: 16,
  permits: 20,
  owns: 24,
  ms: 28,
  pidNamespace: 32,
  size: 40,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_limited`, and its total `size`. */
export const Limited = { remaining: 0, retryMs: 4, crowded: 8, bytes: 12, ref: 16, size: 36 } as const;

/** Byte offsets of the fields of the C struct `plasmid_overflow_place`, and its total `size`. */
export const OverflowPlace = {
  bytes: 0,
  lostBytes: 8,
  isFound: 16,
  isFixed: 20,
  promised: 24,
  directory: 32,
  size: 288,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_limit_overflow`, and its total `size`. */
export const LimitOverflow = { groups: 4, stated: 8, crowded: 24, bytes: 32, size: 40 } as const;

/** Byte offsets of the fields of the C struct `plasmid_channel`, and its total `size`. */
export const ChannelHeader = {
  capacity: 0,
  mode: 4,
  overflow: 8,
  changing: 12,
  ended: 16,
  waitingSenders: 20,
  ready: 24,
  version: 28,
  size: 32,
} as const;

/** Byte offset of the word that says how far fake timers have moved a channel's clock ahead. */
export const CHANNEL_LEAD_AT = 19584;

/** `PLASMID_CHANNEL_UNCHOSEN_AT` and `PLASMID_CHANNEL_SUCCESSOR_AT`: see `plasmid_channel_adopt`. */
export const CHANNEL_UNCHOSEN_AT = 104;
export const CHANNEL_SUCCESSOR_AT = 108;

/** Byte offsets of the fields of the C struct `plasmid_message`, and its total `size`. */
export const Message = {
  bytes: 0,
  inband: 4,
  buffers: 8,
  row: 12,
  attempts: 16,
  stateAt: 20,
  state: 24,
  ref: 28,
  size: 48,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_channel_state`, and its total `size`. */
export const ChannelState = {
  dropped: 0,
  length: 8,
  receivers: 12,
  delayed: 16,
  running: 20,
  firstSentS: 24,
  size: 32,
} as const;

/** The rows that the first section of a channel's failure table covers. */
export const CHANNEL_FAILURE_ROWS = 1024;

/** Byte offsets of the fields of the C struct `plasmid_queued`, and its total `size`. */
export const QueuedRow = {
  order: 0,
  dueMs: 8,
  bytes: 16,
  offset: 24,
  row: 28,
  flags: 32,
  attempts: 36,
  sentS: 40,
  ref: 44,
  failure: 64,
  size: 88,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_channel_query`, and its total `size`. */
export const ChannelQuery = {
  after: 0,
  order: 8,
  nowMs: 16,
  structure: 24,
  start: 28,
  end: 32,
  rows: 36,
  count: 40,
  status: 44,
  size: 48,
} as const;

/** Byte offsets of the fields of the C struct `plasmid_channel_load`, and its total `size`. */
export const ChannelLoad = { snapshot: 0, dropped: 8, restored: 16, size: 24 } as const;
