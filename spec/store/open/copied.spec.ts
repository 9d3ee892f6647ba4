// A store's file that was copied while in use may have torn objects, so nothing opens it until the user accepts that.
import { expect, test } from "bun:test";
import { copyFileSync, readFileSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { BadSegmentError, Store } from "../../../src/index.ts";
import { run } from "../../cli/plasmid.ts";
import { endPython, pythonTest } from "../../python/python.ts";
import { forgetBirth, recordOwnInode } from "../../support/file-identity.ts";
import { until } from "../../support/until.ts";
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

/** Copies a store to a file that seems to have the same inode number. Birth times are as coarse as the kernel's tick. */
async function copyWithSameInode(store: Store): Promise<string> {
  await until(() => Date.now() > statSync(fileOf(store.name)).birthtimeMs + 20);
  const name = copyOf(store);
  recordOwnInode(fileOf(name));
  return name;
}

// A tmpfs has birth times since Linux 5.18.
test.skipIf(statSync(dirname(directory)).birthtimeMs === 0)(
  "a copy whose inode number repeats is refused too, until it is accepted",
  async () => {
    const name = await copyWithSameInode(usedStore());
    expect(() => open(name)).toThrow("--accept-copy");
    expect(await run(["fsck", name, "--accept-copy"])).toMatchObject({ code: 0, err: "" });
    const accepted = open(name);
    expect(await run(["get", "kept", "--store", name])).toMatchObject({ code: 0, err: "" });
    const second = await copyWithSameInode(accepted);
    expect(() => open(second)).toThrow(BadSegmentError);
  },
);

test("the inode number decides alone if the store's last process could not read the birth time", async () => {
  const name = await copyWithSameInode(usedStore());
  forgetBirth(fileOf(name));
  expect(open(name).peek("kept")).toBe("value");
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
