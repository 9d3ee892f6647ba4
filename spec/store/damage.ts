import { expect } from "bun:test";
import { closeSync, openSync, readFileSync, readSync, writeSync } from "node:fs";
import { join } from "node:path";
import type { Store } from "../../src/index.ts";

/** Damages a count in the superblock: flips bit 3 of the first word that has this value, from byte 256 on. */
export function damageCount(directory: string, store: Store, value: number): void {
  const file = openSync(join(directory, `${encodeURIComponent(store.name)}.plasmid`), "r+");
  const page = new Uint32Array(1024);
  readSync(file, page, 0, page.byteLength, 0);
  const at = page.indexOf(value, 64);
  expect(at).toBeGreaterThan(0);
  writeSync(file, new Uint32Array([value ^ 8]), 0, 4, at * 4);
  closeSync(file);
}

/** Changes a byte of an object in the store's file. `text` occurs only in the object. */
export function damagePayload(directory: string, store: Store, text: string): void {
  const path = join(directory, `${encodeURIComponent(store.name)}.plasmid`);
  const at = readFileSync(path).indexOf(text);
  expect(at).toBeGreaterThan(0);
  const file = openSync(path, "r+");
  writeSync(file, text[0] === "x" ? "y" : "x", at);
  closeSync(file);
}
