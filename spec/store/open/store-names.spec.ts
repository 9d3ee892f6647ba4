import { expect, test } from "bun:test";
import { mkdirSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { BadNameError, Store, StoreNotFoundError } from "../../../src/index.ts";
import { cleanUpAfterEach, directory, freshStore, sameStore } from "../fresh.ts";

cleanUpAfterEach();

const LONG = ["日本語の名前".repeat(5), "ä".repeat(100), "🐘".repeat(50), `${"名".repeat(60)}/a b%c`, "x".repeat(200)];

test("a store with a long name in any script can be opened, listed and destroyed", () => {
  for (const name of LONG) {
    expect(() => Store.destroy(name, { directory })).toThrow(StoreNotFoundError);
    const store = freshStore({ capacity: "1MiB" }, name);
    store.put(name, { name: "me", pin: true });
    expect(sameStore(store).peek("me")).toBe(name);
    expect(Store.list({ directory })).toEqual([name]);
    Store.destroy(name, { directory });
    expect(Store.list({ directory })).toEqual([]);
  }
});

test("short store names keep their URI-encoded file names", () => {
  const names = ["a/b", "日本語", "ä".repeat(41)];
  for (const name of names) freshStore({ capacity: "1MiB" }, name);
  expect(readdirSync(directory).sort()).toEqual(names.map(name => `${encodeURIComponent(name)}.plasmid`).sort());
});

test("a store name that is too long for a file name is refused, and the error shows its length", () => {
  const bad = ["%".repeat(100), "a/".repeat(99).slice(0, -1), " ".repeat(200)];
  for (const name of bad) {
    expect(() => freshStore({}, name)).toThrow(BadNameError);
    expect(() => Store.destroy(name, { directory })).toThrow(BadNameError);
  }
  expect(() => freshStore({}, "%".repeat(100))).toThrow("is 308 bytes long as a file name, and the limit is 255");
  expect(Store.list({ directory })).toEqual([]);
});

test("a store works even if the path of its file is longer than a system call accepts", () => {
  let deep = directory;
  while (deep.length < 3900) deep = join(deep, "d".repeat(Math.min(190, 4000 - deep.length)));
  mkdirSync(deep, { recursive: true, mode: 0o700 });
  const name = "n".repeat(200);
  using store = Store.open(name, { directory: deep, capacity: "1MiB" });
  store.put(1, { name: "x" });
  expect(store.peek("x")).toBe(1);
  Store.destroy(name, { directory: deep });
  expect(readdirSync(deep)).toEqual([]);
});

test("the list of a directory omits the stores of its subdirectories", () => {
  const { name } = freshStore();
  freshStore({ directory: `${directory}/below`, lifetime: "last-close" });
  expect(Store.list({ directory }).filter(each => each === name || each.startsWith("below"))).toEqual([name]);
});
