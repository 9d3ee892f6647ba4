// A store's file that was copied while in use may have torn objects, so nothing opens it until the user accepts that.
import { expect, test } from "bun:test";
import { copyFileSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { BadSegmentError, Store } from "../../../src/index.ts";
import { run } from "../../cli/plasmid.ts";
import { endPython, pythonTest } from "../../python/python.ts";
import { cleanUpAfterEach, directory, freshName, freshStore } from "../fresh.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

const fileOf = (name: string) => join(directory, `${encodeURIComponent(name)}.plasmid`);
const open = (name: string) => freshStore({ capacity: undefined }, name);

function copyOf({ name }: Store): string {
  const copy = freshName();
  copyFileSync(fileOf(name), fileOf(copy));
  return copy;
}

function usedStore(): Store {
  const store = freshStore({ capacity: "1MiB" });
  store.put("value", { name: "kept" });
  return store;
}

test("a copy of an open store is refused and left unchanged, until the command in the error accepts it", async () => {
  const name = copyOf(usedStore());
  const bytes = readFileSync(fileOf(name));
  expect(() => open(name)).toThrow(BadSegmentError);
  const refused = await run(["fsck", name]);
  expect([refused.code, readFileSync(fileOf(name)).equals(bytes)]).toEqual([1, true]);
  const [, command] = refused.err.match(/`plasmid (.*?)`/)!;
  expect(command).toBe(`fsck ${name} --accept-copy --directory ${directory}`);
  expect(await run(command!.split(" "))).toMatchObject({ code: 0, err: "" });
  const accepted = open(name);
  expect(accepted.peek("kept")).toBe("value");
  expect(() => open(copyOf(accepted))).toThrow(BadSegmentError);
});

test("the server refuses such a copy, and it can be destroyed", async () => {
  const name = copyOf(usedStore());
  const { code, err } = await run(["serve", name]);
  expect([code, err]).toEqual([1, expect.stringContaining("--accept-copy")]);
  Store.destroy(name, { directory });
  expect(Store.list({ directory })).not.toContain(name);
});

pythonTest("Python refuses such a copy", async () => {
  const { stderr } = await endPython("Store.open(name)", copyOf(usedStore()));
  expect(stderr).toMatch(/BadSegmentError.*--accept-copy/);
});

test("a copy opens if all processes had closed the store, or exited without closing it", async () => {
  const store = usedStore();
  store.close();
  const child = startProcess(
    ({ plasmid }, name, directory) => {
      Object.assign(globalThis, { store: plasmid.Store.open(name, { directory }) });
    },
    store.name,
    directory,
  );
  expect(await child.exited).toBe(0);
  expect(open(copyOf(store)).peek("kept")).toBe("value");
});
