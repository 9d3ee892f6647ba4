import { expect, test } from "bun:test";
import { closeSync, openSync, readFileSync, readSync, rmSync, writeFileSync, writeSync } from "node:fs";
import { join } from "node:path";
import * as plasmid from "../../src/index.ts";
import { Code } from "../../src/native/code.ts";
import { failure, isConflict } from "../../src/native/failure.ts";
import { Remote } from "../../src/native/layout.ts";
import { libraryPaths } from "../../src/native/library.ts";
import { CONDITION, type ConditionalPutOptions, NEVER } from "../../src/store/write/put-condition.ts";
import { ERROR_CODES } from "../native/header.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, withSegment } from "./fresh.ts";
import { stopInLock } from "./lock-holder.ts";
import { startProcess } from "./process.ts";

cleanUpAfterEach();

const { Store } = plasmid;

function fileOf(name: string): string {
  return join(directory, `${encodeURIComponent(name)}.plasmid`);
}

/** Offsets and sizes from csrc/segment/layout/layout.h, in bytes. */
const VERSION_AT = 8;
const ENTRIES_AT_AT = 72;
const ENTRY_BYTES = 128;
const ENTRY_GRANULES_AT = 36;

function overwrite(file: string, at: number, byte: number): void {
  const fd = openSync(file, "r+");
  writeSync(fd, Uint8Array.of(byte), 0, 1, at);
  closeSync(fd);
}

function wordAt(file: string, at: number): number {
  const fd = openSync(file, "r");
  const word = new BigUint64Array(1);
  readSync(fd, word, 0, 8, at);
  closeSync(fd);
  return Number(word[0]);
}

/** Promises an object of the node, and waits for it. If there is a `reason`, the promise fails with it first. */
function awaitPromised(node: number, reason?: number): void {
  const row = new Uint32Array(Remote.size / 4);
  row.fill(7, 1, 5);
  row[Remote.home / 4] = node;
  withSegment(freshStore().name, segment => {
    const { core, at } = segment;
    segment.check(core.plasmid_promise(at, row, 1));
    const [slot, a, b, c, d] = row as unknown as [number, number, number, number, number];
    if (reason !== undefined) segment.check(core.plasmid_fail(at, slot, a, b, c, d, reason));
    segment.check(core.plasmid_watch(at, slot, a, b, c, d));
  });
}

/** Causes each error code through the public API. */
const provoke: Partial<Record<string, () => unknown>> = {
  INVALID: () => freshStore({ capacity: "lots" }),
  NOT_FOUND: () => freshStore().lease("nothing"),
  TIMED_OUT: () => freshStore().getSync("nothing", { timeout: 1 }),
  ABORTED: () => freshStore().get("nothing", { signal: AbortSignal.abort() }),
  NAME_TAKEN: () => {
    const store = freshStore();
    store.put(1, { name: "n" });
    store.put(2, { name: "n" });
  },
  NOT_SEALED: () => {
    const store = freshStore();
    store.lease(store.allocate(Uint8Array, 5).ref);
  },
  ALREADY_SEALED: () => {
    const draft = freshStore().allocate(Uint8Array, 5);
    draft.seal();
    draft.seal();
  },
  DRAFT_BUSY: () => {
    const draft = freshStore().allocate(Uint8Array, 5);
    draft.view.buffer.transfer();
    draft.seal();
  },
  FREED: () => {
    const store = freshStore();
    const ref = store.put(1);
    store.free(ref);
    store.peek(ref);
  },
  LOST: () => {
    const text = freshStore().put(1).toString();
    freshStore().peek(plasmid.ObjectRef.parse(text));
  },
  STORE_FULL: () => freshStore({ capacity: "1MiB", fullTimeout: 5 }).allocate(Uint8Array, 2 ** 21),
  TABLE_FULL: () => {
    const store = freshStore({ maxObjects: 16, fullTimeout: 5 });
    Array.from({ length: 20 }, (_, i) => store.put(i, { pin: true }));
  },
  CLIENTS_FULL: async () => {
    const store = freshStore({ maxClients: 1 });
    const child = startProcess(
      ({ plasmid, say }, name, directory) => {
        try {
          plasmid.Store.open(name, { directory, mustExist: true });
        } catch (error) {
          say(String((error as { code: unknown }).code));
        }
      },
      store.name,
      directory,
    );
    expect(await child.line()).toBe("ERR_PLASMID_CLIENTS_FULL");
    throw failure(Code.CLIENTS_FULL);
  },
  LOCK_TIMEOUT: async () => {
    const store = freshStore({ lockTimeout: 50 });
    await stopInLock(store);
    store.put(1);
  },
  BAD_SEGMENT: () => {
    const name = freshName();
    freshStore().close();
    writeFileSync(fileOf(name), "no store at all", { mode: 0o600 });
    try {
      freshStore({}, name);
    } finally {
      rmSync(fileOf(name));
    }
  },
  VERSION: () => {
    const store = freshStore({ capacity: "1MiB" });
    store.close();
    const file = fileOf(store.name);
    overwrite(file, VERSION_AT, readFileSync(file)[VERSION_AT]! + 1);
    try {
      freshStore({ capacity: "1MiB" }, store.name);
    } finally {
      rmSync(file);
    }
  },
  DESTROYED: () => {
    const store = freshStore();
    Store.destroy(store.name, { directory });
    store.put(1);
  },
  CLOSED: () => {
    const store = freshStore();
    store.close();
    store.put(1);
  },
  PLATFORM: () => libraryPaths({ PLASMID_LIBRARY: "/dev/null/libplasmid.so" }),
  NO_SPACE: () => freshStore({ capacity: "100GiB" }),
  SYSTEM: () => Store.open("x", { directory: "/dev/null/no/folder", capacity: "1MiB" }),
  CAPACITY: () => freshStore({ capacity: "2MiB" }, freshStore({ capacity: "1MiB" }).name),
  NO_STORE: () => Store.destroy("never made", { directory }),
  BAD_NAME: () => freshStore().put(1, { name: "" }),
  CORRUPT: () => {
    const store = freshStore({ capacity: "1MiB" });
    store.put("x".repeat(1000), { pin: true });
    const file = fileOf(store.name);
    overwrite(file, wordAt(file, ENTRIES_AT_AT) + ENTRY_BYTES + ENTRY_GRANULES_AT, 200);
    store.check();
  },
  SPILL: () => freshStore({ spill: "/dev/null/no/folder" }),
  SPILL_OPTIONS: () =>
    freshStore({ spill: { directories: "/tmp", limit: "1GiB" } }, freshStore({ spill: "/tmp" }).name),
  SUBSCRIPTIONS_FULL: () => {
    const store = freshStore();
    const open = Array.from({ length: 1024 }, () => store.subscribe());
    expect(store.stats().subscribers).toBe(open.length);
    open.push(store.subscribe());
  },
  NODE_UNAVAILABLE: () => awaitPromised(5),
  DIRECTORY_UNAVAILABLE: () => awaitPromised(0, Code.DIRECTORY_UNAVAILABLE),
  NOT_PINNED: () => {
    const store = freshStore();
    store.unpin(store.put(1));
  },
  NOT_DRAFT: () => {
    const draft = freshStore().allocate(Uint8Array, 5);
    draft.abort();
    draft.seal();
  },
};

/** A test cannot cause these errors, because Bun survives neither a fork without exec nor a lack of memory. */
const UNREACHABLE = ["FORKED", "NO_MEMORY"];

for (const [name, code] of Object.entries(ERROR_CODES)) {
  if (name === "LARGE" || name === "SPILLED" || name === "SPILL_LIMIT" || name === "NO_VIEW") continue;
  if (name === "TRANSFER" || name === "CONFLICT") continue;
  const Class = failure(code).constructor as new () => plasmid.StoreError;

  test(`ERR_PLASMID_${name} is the code of ${Class.name}`, async () => {
    const made = failure(code, { store: "s", object: '"o"' });
    expect(made.code).toBe(`ERR_PLASMID_${name}`);
    expect(made.name).toBe(Class.name);
    expect(made).toBeInstanceOf(plasmid.StoreError);
    expect(made.message).toContain('object "o" in store "s"');
    expect((plasmid as Record<string, unknown>)[Class.name]).toBe(Class);
    if (UNREACHABLE.includes(name)) return;
    let error: unknown;
    try {
      await provoke[name]!();
    } catch (thrown) {
      error = thrown;
    }
    expect(error).toBeInstanceOf(Class);
    expect((error as plasmid.StoreError).code).toBe(`ERR_PLASMID_${name}`);
    expect((error as plasmid.StoreError).message.length).toBeGreaterThan(15);
  });
}

test("a failed condition throws a NameTakenError, which isConflict recognizes regardless of its message", async () => {
  const store = freshStore();
  const options: ConditionalPutOptions = { name: "n", replace: true, [CONDITION]: () => NEVER };
  const conflict = await store.putAsync(1, options).catch(error => error);
  expect(conflict).toBeInstanceOf(plasmid.NameTakenError);
  expect(conflict.code).toBe("ERR_PLASMID_NAME_TAKEN");
  const lookalike = new plasmid.NameTakenError(conflict.message);
  conflict.message = "Der Name wurde geändert.";
  expect([conflict, lookalike, undefined].map(isConflict)).toEqual([true, false, false]);
});

test("every exported error class has an error code", () => {
  const classes = Object.values(plasmid).filter(
    value => typeof value === "function" && value.prototype instanceof plasmid.StoreError,
  );
  const made = new Set(Object.values(ERROR_CODES).map(code => failure(code).constructor));
  // No call of the core returns these errors.
  made.add(plasmid.DeadlockError as never).add(plasmid.RetiredError as never);
  expect(classes.filter(one => !made.has(one as never))).toEqual([]);
});

test("an error message names the object and the store, and suggests a solution", () => {
  const store = freshStore();
  store.put(1, { name: "model/v7" });
  expect(() => store.put(2, { name: "model/v7" })).toThrow(
    `(object "model/v7" in store "${store.name}"). Pass { replace: true } to rebind the name, or free the other object.`,
  );
  expect(withSegment(store.name, segment => segment.failure(Code.LOST).store)).toBe(store.name);
});
