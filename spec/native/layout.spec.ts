import { expect, test } from "bun:test";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  Code,
  Event,
  EventKind,
  HoldKind,
  ItemFlag,
  Mine,
  ObjectState,
  OpenFlag,
  ServerChange,
  Waits,
} from "../../src/native/code.ts";
import * as layout from "../../src/native/layout.ts";
import { symbols } from "../../src/native/symbols.ts";

const INCLUDE = join(import.meta.dir, "..", "..", "csrc", "include");
const COMPILER = Bun.which("cc") ?? Bun.which("gcc") ?? Bun.which("clang");

const STRUCTS: Record<string, Record<string, number>> = {
  plasmid_options: layout.Options,
  plasmid_exchange: layout.Exchange,
  plasmid_ref: layout.Ref,
  plasmid_buffer_row: layout.BufferRow,
  plasmid_reference_row: layout.ReferenceRow,
  plasmid_span: layout.Span,
  plasmid_item: layout.Item,
  plasmid_stats: layout.Stats,
  plasmid_object_row: layout.ObjectRow,
  plasmid_event_row: layout.EventRow,
  plasmid_heap_part: layout.HeapPart,
  plasmid_hold_sum: layout.HoldSum,
  plasmid_holder_row: layout.HolderRow,
  plasmid_wait_row: layout.WaitRow,
  plasmid_hold_row: layout.HoldRow,
  plasmid_home: layout.Home,
  plasmid_structure: layout.Structure,
  plasmid_claimed: layout.Claimed,
  plasmid_claim_row: layout.ClaimRow,
  plasmid_limited: layout.Limited,
  plasmid_channel: layout.ChannelHeader,
  plasmid_message: layout.Message,
  plasmid_channel_state: layout.ChannelState,
  plasmid_remote: layout.Remote,
  plasmid_write_fault: layout.StrayRow,
  plasmid_receive: layout.Receive,
  plasmid_received: layout.Received,
  plasmid_send: layout.Send,
  plasmid_disk_place: layout.DiskPlace,
  plasmid_payload_check: layout.PayloadCheck,
};

function snake(name: string): string {
  return name.replace(/[A-Z]/g, letter => `_${letter.toLowerCase()}`);
}

/** Returns the values of C expressions. */
function compiled(expressions: string[]): number[] {
  const folder = mkdtempSync(join(tmpdir(), "plasmid-layout-"));
  try {
    const lines = expressions.map(expression => `printf("%lld\\n", (long long)(${expression}));`);
    const source = `#include <stddef.h>\n#include <stdio.h>\n#include "plasmid.h"\nint main(void) {${lines.join("\n")}}\n`;
    writeFileSync(join(folder, "layout.c"), source);
    const program = join(folder, "layout");
    const { exitCode, stderr } = Bun.spawnSync([COMPILER!, `-I${INCLUDE}`, "-o", program, join(folder, "layout.c")]);
    if (exitCode !== 0) throw new Error(stderr.toString());
    return Bun.spawnSync([program]).stdout.toString().trim().split("\n").map(Number);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test.skipIf(COMPILER === null)("every struct size and offset equals that of the C compiler", () => {
  const ours: Record<string, number> = {};
  for (const [struct, fields] of Object.entries(STRUCTS)) {
    for (const [field, at] of Object.entries(fields)) {
      ours[field === "size" ? `sizeof(${struct})` : `offsetof(${struct}, ${snake(field)})`] = at;
    }
  }
  ours.PLASMID_NAME_BYTES = layout.NAME_BYTES;
  ours.PLASMID_COPIED_IN_USE = layout.COPIED_IN_USE;
  ours.PLASMID_DATA_BYTES = layout.DATA_BYTES;
  ours.PLASMID_CHUNK_BYTES = layout.CHUNK_BYTES;
  ours.PLASMID_LENT_BYTES = layout.LENT_BYTES;
  const keys = Object.keys(ours);
  const theirs = compiled(keys);
  expect(Object.fromEntries(keys.map((key, i) => [key, theirs[i]!]))).toEqual(ours);
});

test.skipIf(COMPILER === null)("every code and flag equals its value in the C header", () => {
  const ours: Record<string, number> = {};
  for (const [name, code] of Object.entries(Code)) ours[`PLASMID_E_${name}`] = code;
  for (const [name, bit] of Object.entries(ItemFlag)) ours[`PLASMID_ITEM_${name}`] = bit;
  for (const [name, change] of Object.entries(ServerChange)) ours[`PLASMID_SERVER_${name}`] = change;
  for (const [name, bit] of Object.entries(OpenFlag)) ours[`PLASMID_OPEN_${name}`] = bit;
  for (const [name, bit] of Object.entries(Event)) ours[`PLASMID_EVENT_${name}`] = bit;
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
  const keys = Object.keys(ours);
  const theirs = compiled(keys);
  expect(Object.fromEntries(keys.map((key, i) => [key, theirs[i]!]))).toEqual(ours);
});

test("the library and the package know the same error codes", () => {
  const core = symbols();
  for (const [name, code] of Object.entries(Code)) expect(String(core.plasmid_error_name(code))).toContain(name);
  const least = Math.min(...Object.values(Code));
  const unknown = String(core.plasmid_error_name(least - 1));
  expect(String(core.plasmid_error_name(-1000))).toBe(unknown);
});

test("integers up to 2^53 survive storage in two 32-bit words", () => {
  const words = new Uint32Array(2);
  for (const value of [0, 1, 2 ** 32 - 1, 2 ** 32, 2 ** 40 + 12345, Number.MAX_SAFE_INTEGER]) {
    layout.setU64(words, 0, value);
    expect(layout.u64(words, 0)).toBe(value);
  }
});
