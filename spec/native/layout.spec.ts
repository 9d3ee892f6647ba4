import { expect, test } from "bun:test";
import {
  Code,
  Event,
  EventKind,
  ExportFlag,
  FailFlag,
  HeldBy,
  HoldKind,
  ItemFlag,
  Kept,
  LimitAction,
  Mine,
  ObjectState,
  OpenFlag,
  PeerPin,
  QueuedFlag,
  ScanFlag,
  ServerChange,
  Shortage,
  Waits,
} from "../../src/native/code.ts";
import * as layout from "../../src/native/layout.ts";
import { SIGNATURES, symbols } from "../../src/native/symbols.ts";
import { COMPILER, ERROR_CODES, evaluate, FUNCTIONS } from "./header.ts";

const STRUCTS: Record<string, Record<string, number>> = {
  plasmid_options: layout.Options,
  plasmid_exchange: layout.Exchange,
  plasmid_ref: layout.Ref,
  plasmid_buffer_row: layout.BufferRow,
  plasmid_reference_row: layout.ReferenceRow,
  plasmid_span: layout.Span,
  plasmid_item: layout.Item,
  plasmid_packed_item: layout.PackedItem,
  plasmid_stats: layout.Stats,
  plasmid_object_row: layout.ObjectRow,
  plasmid_event_row: layout.EventRow,
  plasmid_heap_part: layout.HeapPart,
  plasmid_hold_sum: layout.HoldSum,
  plasmid_process: layout.Process,
  plasmid_holder_row: layout.HolderRow,
  plasmid_wait_row: layout.WaitRow,
  plasmid_gc_row: layout.GcRow,
  plasmid_hold_row: layout.HoldRow,
  plasmid_home: layout.Home,
  plasmid_structure: layout.Structure,
  plasmid_claimed: layout.Claimed,
  plasmid_claim_row: layout.ClaimRow,
  plasmid_limited: layout.Limited,
  plasmid_overflow_place: layout.OverflowPlace,
  plasmid_limit_overflow: layout.LimitOverflow,
  plasmid_channel: layout.ChannelHeader,
  plasmid_message: layout.Message,
  plasmid_channel_state: layout.ChannelState,
  plasmid_queued: layout.QueuedRow,
  plasmid_channel_query: layout.ChannelQuery,
  plasmid_channel_load: layout.ChannelLoad,
  plasmid_remote: layout.Remote,
  plasmid_receive: layout.Receive,
  plasmid_received: layout.Received,
  plasmid_send: layout.Send,
  plasmid_disk_place: layout.DiskPlace,
  plasmid_payload_check: layout.PayloadCheck,
};

function snake(name: string): string {
  return name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`);
}

test.skipIf(COMPILER === null)("every struct size and offset equals that of the C compiler", () => {
  const ours: Record<string, number> = {};
  for (const [struct, fields] of Object.entries(STRUCTS)) {
    for (const [field, at] of Object.entries(fields)) {
      ours[field === "size" ? `sizeof(${struct})` : `offsetof(${struct}, ${snake(field)})`] = at;
    }
  }
  for (const [name, value] of Object.entries(layout)) {
    if (typeof value === "number") ours[`PLASMID_${name}`] = value;
    if (typeof value === "object") expect(Object.values(STRUCTS), `${name} is missing in STRUCTS`).toContain(value);
  }
  expect(ours).toEqual(evaluate(Object.keys(ours)));
});

test.skipIf(COMPILER === null)("every code and flag equals its value in the C header", () => {
  const ours: Record<string, number> = {};
  for (const [name, code] of Object.entries(Code)) ours[`PLASMID_E_${name}`] = code;
  for (const [name, bit] of Object.entries(ItemFlag)) ours[`PLASMID_ITEM_${name}`] = bit;
  for (const [name, bit] of Object.entries(ExportFlag)) ours[`PLASMID_EXPORT_${name}`] = bit;
  for (const [name, bit] of Object.entries(FailFlag)) ours[`PLASMID_FAIL_${name}`] = bit;
  for (const [name, bit] of Object.entries(QueuedFlag)) ours[`PLASMID_QUEUED_${name}`] = bit;
  for (const [name, bit] of Object.entries(ScanFlag)) ours[`PLASMID_SCAN_${name}`] = bit;
  for (const [name, kind] of Object.entries(Shortage)) ours[`PLASMID_SHORT_OF_${name}`] = kind;
  for (const [name, value] of Object.entries(HeldBy)) ours[`PLASMID_HELD_${name}`] = value;
  for (const [name, change] of Object.entries(ServerChange)) ours[`PLASMID_SERVER_${name}`] = change;
  for (const [name, bit] of Object.entries(OpenFlag)) ours[`PLASMID_OPEN_${name}`] = bit;
  for (const [name, bit] of Object.entries(Event)) ours[`PLASMID_EVENT_${name}`] = bit;
  for (const [name, change] of Object.entries(PeerPin)) ours[`PLASMID_PEER_PIN_${name}`] = change;
  for (const [name, action] of Object.entries(LimitAction)) ours[`PLASMID_LIMIT_${name}`] = action;
  for (const [name, bit] of Object.entries(Kept)) ours[`PLASMID_KEPT_${name}`] = bit;
  for (const [name, bit] of Object.entries(Mine))
    ours[name.startsWith("PINNED") ? `PLASMID_${name}` : `PLASMID_MINE_${name}`] = bit;
  EventKind.forEach((name, kind) => {
    ours[`PLASMID_KIND_${name.toUpperCase()}`] = kind;
  });
  HoldKind.forEach((name, kind) => {
    ours[`PLASMID_HOLD_${name.toUpperCase()}`] = kind;
  });
  Waits.forEach((name, bit) => {
    ours[`PLASMID_WAITS_${name.toUpperCase()}`] = 1 << bit;
  });
  ObjectState.forEach((name, state) => {
    ours[`PLASMID_${name.toUpperCase()}`] = state;
  });
  expect(ours).toEqual(evaluate(Object.keys(ours)));
});

test("every function signature matches its declaration in the C header", () => {
  // Signedness does not affect how a 32-bit argument is passed.
  const argumentType = (type: string): string => (type === "u32" ? "i32" : type);
  for (const [name, { args, returns }] of Object.entries(SIGNATURES)) {
    // A context is an integer in C, but toArrayBuffer takes it as a pointer.
    const result = name === "plasmid_context" ? "u64" : returns === "cstring" ? "ptr" : returns;
    const declared = FUNCTIONS[name];
    expect<unknown>([name, args.map(argumentType), result]).toEqual([
      name,
      declared?.args.map(argumentType),
      declared?.returns,
    ]);
  }
});

test("the library and the package know the same error codes", () => {
  const core = symbols();
  expect(ERROR_CODES).toMatchObject(Code);
  for (const [name, code] of Object.entries(ERROR_CODES)) expect(String(core.plasmid_error_name(code))).toBe(name);
  const lowest = Math.min(...Object.values(ERROR_CODES));
  const unknown = String(core.plasmid_error_name(lowest - 1));
  expect(String(core.plasmid_error_name(-1000))).toBe(unknown);
});

test("integers up to 2^53 survive storage in two 32-bit words", () => {
  const words = new Uint32Array(2);
  for (const value of [0, 1, 2 ** 32 - 1, 2 ** 32, 2 ** 40 + 12345, Number.MAX_SAFE_INTEGER]) {
    layout.setU64(words, 0, value);
    expect(layout.u64(words, 0)).toBe(value);
  }
});
