// Each read of a large object has its own mapping. Those that nobody uses any more must not pile up in RSS.
import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { SharedMap } from "../../../src/collections/index.ts";
import { cleanUpAfterEach, freshStore } from "../fresh.ts";

cleanUpAfterEach();

const BYTES = 8 << 20;
const PAGE = 4096;
const sharedBytes = () => 1024 * Number(readFileSync("/proc/self/status", "utf8").match(/RssShmem:\s+(\d+)/)![1]);

/** Touches every page, and returns whether each starts with `byte`. */
function scan(table: Uint8Array, byte = 1): boolean {
  let count = 0;
  for (let at = 0; at < BYTES; at += PAGE) if (table[at] === byte) count++;
  return count === BYTES / PAGE;
}

const READERS = {
  "an array": () => {
    const store = freshStore({ gc: "never" });
    const ref = store.put(new Uint8Array(BYTES).fill(1));
    return () => store.peek(ref)!;
  },
  "an entry of a collection": () => {
    const store = freshStore({ gc: "never" });
    const map = store.peek(store.put(SharedMap.from([["table", new Uint8Array(BYTES).fill(1)]])))!;
    return () => map.get("table")!;
  },
};

// The tests keep all reads alive, which to the core is the same as a collector that never runs.
for (const [kind, open] of Object.entries(READERS)) {
  test(`finished reads of ${kind} count towards RSS only a few times, and stay valid`, () => {
    const read = open();
    const before = sharedBytes();
    const reads = Array.from({ length: 60 }, () => {
      const table = read();
      expect(scan(table)).toBe(true);
      return table;
    });
    expect(sharedBytes() - before).toBeLessThan(4 * BYTES);
    expect(reads.every(table => scan(table))).toBe(true);
  });
}

test("RSS follows the number of reads that are in use together, not of all reads", () => {
  const read = READERS["an array"]();
  const before = sharedBytes();
  const reads: Uint8Array[] = [];
  for (let i = 0; i < 200; i++) {
    reads.push(read());
    // One read stays in use throughout, and each other is scanned only after five later ones have begun.
    if (i > 6) expect(scan(reads[1]!) && scan(reads[i - 5]!)).toBe(true);
  }
  expect(sharedBytes() - before).toBeLessThan(20 * BYTES);
});

test("a read keeps what was written to it, before or after later reads, which never see it", () => {
  const read = READERS["an array"]();
  const early = Array.from({ length: 12 }, (_, i) => (i % 3 === 1 ? read().fill(2) : read()));
  for (let i = 2; i < 12; i += 3) early[i]!.fill(3);
  for (let i = 0; i < 40; i++) expect(scan(read())).toBe(true);
  expect(early.every((table, i) => scan(table, 1 + (i % 3)))).toBe(true);
});
