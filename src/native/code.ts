/** The C core's error codes that this package handles specially. PLASMID_ERRORS in plasmid.h has the full list. */
export const Code = {
  INVALID: -1,
  NOT_FOUND: -2,
  TIMED_OUT: -3,
  ABORTED: -4,
  NAME_TAKEN: -5,
  NOT_SEALED: -6,
  ALREADY_SEALED: -7,
  DRAFT_BUSY: -8,
  FREED: -9,
  LOST: -10,
  STORE_FULL: -11,
  TABLE_FULL: -12,
  CLIENTS_FULL: -13,
  LOCK_TIMEOUT: -14,
  VERSION: -16,
  DESTROYED: -17,
  NO_SPACE: -20,
  SYSTEM: -21,
  CAPACITY: -22,
  NO_STORE: -23,
  BAD_NAME: -24,
  NO_MEMORY: -27,
  NOT_PINNED: -28,
  /** Not a failure: the object cannot be copied out, so the caller must read it in place with `plasmid_lease`. */
  LARGE: -30,
  /** Not a failure: the object must be restored from disk. */
  SPILLED: -31,
  SPILL_LIMIT: -32,
  SPILL: -33,
  /** The process has too many memory mappings to add a view. A get then collects garbage, or copies the object. */
  NO_VIEW: -36,
  NODE_UNAVAILABLE: -37,
  DIRECTORY_UNAVAILABLE: -38,
  /** The condition of a put does not hold. Applications see a NameTakenError. */
  CONFLICT: -40,
} as const;

/** `PLASMID_VERSION` of the core that belongs to this package. */
export const CORE_VERSION = 11_000;

/** The values of the C enum `plasmid_item_flag` in plasmid.h. */
export const ItemFlag = {
  REPLACE: 1,
  PIN: 2,
  ZERO: 4,
  PIN_NAME: 8,
  REMOTE: 16,
  RAW: 32,
  TRANSIENT: 64,
  ON_DISK: 128,
  GATHER: 256,
} as const;

/** `PLASMID_SLOT_MAY_BE_DEAD` in plasmid.h. */
export const SLOT_MAY_BE_DEAD = 0x80000000;

/** `PLASMID_DEAD_ID_WORD` in plasmid.h. */
export const DEAD_ID_WORD = 0xdeaddead;

/** The values of the C enum `plasmid_if_flag` in plasmid.h. */
export const IfFlag = { BOUND: 1, UPDATE: 2 } as const;

/** The values of the C enum `plasmid_export_flag` in plasmid.h. */
export const ExportFlag = { OWNED: 1, SHARED: 2 } as const;

/** The values of the C enum `plasmid_shortage` in plasmid.h. */
export const Shortage = { MEMORY: 0, DISK: 1, SLOTS: 2 } as const;

/** The values of the C enum `plasmid_held_by` in plasmid.h. */
export const HeldBy = { ELSEWHERE: 0, HERE: 1, RUNNING: 2, EXACTLY: 4 } as const;

/** The values of the C enum `plasmid_open_flag` in plasmid.h. */
export const OpenFlag = {
  EXISTING: 1,
  LAST_CLOSE: 2,
  TRAP: 4,
  AS_IS: 8,
  LRU: 16,
  CHECKSUM: 32,
  WARN: 64,
  EXPLICIT: 128,
  SIEVE: 256,
  DEFAULT_CAPACITY: 512,
  DEFAULT_OBJECTS: 1024,
  DEFAULT_CLIENTS: 2048,
  CONFIRM_VIEWS: 4096,
  NO_OVERFLOW: 8192,
  SEPARATE_READS: 16384,
  ACCEPT_COPY: 32768,
} as const;

/** The values of the C enum `plasmid_overflow_state` in plasmid.h. */
export const OverflowState = { OFF: 0, UNPREPARED: 1, READY: 2, SPILLS: 3 } as const;

/** The values of the C enum `plasmid_server_change` in plasmid.h. */
export const ServerChange = { CLAIM: 1, RESIGN: 2, JOIN: 3, LEAVE: 4 } as const;

/** The values of the C enum `plasmid_event` in plasmid.h. */
export const Event = { WAKE: 1, COLLECT: 2, DESTROYED: 4, COLLECTABLE: 16 } as const;

/** The values of the C enum `plasmid_mine` in plasmid.h. */
export const Mine = { LEASED: 1, HANDLED: 2, MADE: 4, PINNED: 8, PINNED_BY_NAME: 16 } as const;

/** The values of the C enum `plasmid_scan_flag`. */
export const ScanFlag = { BY_NAME: 1, ANYWHERE: 2 } as const;

/** The values of the C enum `plasmid_peer_pin`. */
export const PeerPin = { UNCHANGED: 0, SET: 1, CLEAR: 2, FREE_DELIVERED: 3 } as const;

/** The values of the C enum `plasmid_kept`. */
export const Kept = { LOCALLY: 1, FOR_PEERS: 2 } as const;

/** The values of the C enum `plasmid_limit_action`, and its flag. */
export const LimitAction = { TAKE: 0, PEEK: 1, RESET: 2, FINAL: 4 } as const;

/** Names for the values of the C enum `plasmid_hold_kind`, indexed by value. */
export const HoldKind = ["draft", "lease", "handle", "pin", "containment"] as const;

/** What a process can wait for. Name `i` stands for the bit `1 << i` of the C enum `plasmid_wait_kind`. */
export const Waits = ["object", "space", "event"] as const;

/** Names for the values of the C enum `plasmid_event_kind`, indexed by value. */
export const EventKind = ["gap", "existing", "seal", "evict", "spill", "restore", "free", "lost", "death"] as const;

/** Names for the values of the C enum `plasmid_object_state`, indexed by value. */
export const ObjectState = ["absent", "created", "sealed", "freed", "gone", "spilled", "promised"] as const;

/** `PLASMID_POSTPONED`: the result of a release that takes effect as soon as the store's lock is free. */
export const POSTPONED = 3;

/** `enum plasmid_fail_flag`. */
export const FailFlag = { FALLBACK: 1, WITHIN_SHARE: 2 } as const;

/** `enum plasmid_queued_flag`. */
export const QueuedFlag = { RUNNING: 1, LIMITED: 2, SUSPECT: 4, PART: 8 } as const;
