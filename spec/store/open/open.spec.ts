import { afterEach, beforeEach, describe, expect, test } from "bun:test";
import { randomBytes } from "node:crypto";
import {
  chmodSync,
  chownSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { cpus, tmpdir } from "node:os";
import { join } from "node:path";
import { testRoot } from "../../../scripts/support/leftovers.ts";
import {
  AbortedError,
  BadNameError,
  BadSegmentError,
  CapacityError,
  ClientsFullError,
  InvalidArgumentError,
  NoSpaceError,
  Store,
  StoreDestroyedError,
  StoreNotFoundError,
  VersionError,
} from "../../../src/index.ts";
import { scaled } from "../../support/long.ts";
import { FOREVER_MS } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshName, freshStore, repetitions, sameStore } from "../fresh.ts";
import { canChown, canMount } from "../privileges.ts";
import { startProcess } from "../process.ts";
import { removeFoldersAfterEach, spillFolder } from "../spill-folder.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

function fileOf(name: string): string {
  return join(directory, `${encodeURIComponent(name)}.plasmid`);
}

test("all Stores of one name share their objects, and destroy removes the store for all of them", () => {
  const store = freshStore();
  const other = sameStore(store);
  const ref = other.put("x");
  expect(store.peek(ref)).toBe("x");
  expect(Store.list({ directory })).toEqual([store.name]);
  expect(statSync(fileOf(store.name)).mode & 0o777).toBe(0o600);
  expect(statSync(directory).mode & 0o777).toBe(0o700);
  Store.destroy(store.name, { directory });
  expect(Store.list({ directory })).toEqual([]);
  expect(() => store.put(1)).toThrow(StoreDestroyedError);
  expect(() => other.peek(ref)).toThrow(StoreDestroyedError);
  expect(() => other.stats()).toThrow(StoreDestroyedError);
  expect(() => Store.destroy(store.name, { directory })).toThrow(StoreNotFoundError);
  // A new store can take the name while the old one is still open.
  const next = freshStore({}, store.name);
  expect(next.put(1)).toBeDefined();
});

test("an open with another capacity fails, and an open without one accepts the existing capacity", () => {
  const store = freshStore({ capacity: "4MiB" });
  expect(() => freshStore({ capacity: "8MiB" }, store.name)).toThrow(CapacityError);
  expect(sameStore(store).stats().capacity).toBe(4 * 2 ** 20);
  expect(freshStore({ capacity: 4 * 2 ** 20 }, store.name).stats().capacity).toBe(4 * 2 ** 20);
  expect(freshStore({ capacity: undefined }).stats().capacity).toBeGreaterThan(2 ** 20);
});

test("mustExist refuses a missing store and does not create it", () => {
  expect(() => freshStore({ mustExist: true })).toThrow(StoreNotFoundError);
  expect(() => freshStore({ mustExist: true, capacity: undefined })).toThrow(StoreNotFoundError);
  expect(Store.list({ directory })).toEqual([]);
  expect(Store.list({ directory: "/dev/shm/plasmid-nowhere" })).toEqual([]);
});

test("invalid options and invalid store names are refused", () => {
  const bad = [
    { capacity: -1 },
    { capacity: "much" },
    { capacity: 1000 },
    { maxObjects: 0 },
    { maxObjects: 15 },
    { maxObjects: 2 ** 30 + 1 },
    { maxObjects: 1.5 },
    { maxClients: 2000 },
    { lockTimeout: -1 },
    { fullTimeout: Number.NaN },
    { lifetime: "for ever" as "explicit" },
    { directory: "relative" },
    { directory: "" },
  ];
  for (const options of bad) expect(() => freshStore(options)).toThrow(InvalidArgumentError);
  for (const name of ["", "/a", "..", "x".repeat(201)]) expect(() => freshStore({}, name)).toThrow(BadNameError);
  expect(() => Store.destroy("..", { directory })).toThrow(BadNameError);
});

test("store names with special characters stay distinct", () => {
  const names = ["a/b", "a%2Fb", "a b", "ä/ö", ".hidden", "a.plasmid"];
  for (const name of names) freshStore({ capacity: "1MiB" }, name).put(name, { name: "me" });
  expect(Store.list({ directory })).toEqual([...names].sort());
  for (const name of names) expect(freshStore({ capacity: undefined, mustExist: true }, name).peek("me")).toBe(name);
});

test("processes that open the same name concurrently get one store", async () => {
  const name = freshName();
  const children = Array.from({ length: 6 }, (_, i) =>
    startProcess(
      async ({ plasmid, say, hear }, name, directory, i) => {
        say("ready");
        const at = Number(await hear());
        while (Date.now() < at);
        const store = plasmid.Store.open(name, { directory, capacity: "4MiB" });
        store.put(i, { name: `from/${i}`, pin: true });
        say("open");
        await hear();
        say(await store.get([0, 1, 2, 3, 4, 5].map(j => `from/${j}`)));
        await hear();
      },
      name,
      directory,
      i,
    ),
  );
  for (const child of children) expect(await child.line()).toBe("ready");
  const at = Date.now() + 50;
  for (const child of children) child.send(`${at}`);
  for (const child of children) expect(await child.line()).toBe("open");
  for (const child of children) child.send("get");
  for (const child of children) expect(await child.json<number[]>()).toEqual([0, 1, 2, 3, 4, 5]);
  expect(readdirSync(directory).length).toBe(1);
  const store = freshStore({ capacity: undefined }, name);
  expect(store.stats().clients).toBe(7);
  store.check();
});

test("maxClients is enforced, and several Stores of one process count as one client", async () => {
  const store = freshStore({ maxClients: 2 });
  for (let i = 0; i < 5; i++) sameStore(store);
  expect(store.stats().clients).toBe(1);
  const open = () =>
    startProcess(
      async ({ plasmid, say, hear }, name, directory) => {
        try {
          plasmid.Store.open(name, { directory, mustExist: true });
          say("open");
        } catch (error) {
          say((error as Error).name);
        }
        await hear();
      },
      store.name,
      directory,
    );
  const one = open();
  expect(await one.line()).toBe("open");
  expect(await open().line()).toBe(ClientsFullError.name);
  await one.kill();
  expect(await open().line()).toBe("open");
});

test("a last-close store is removed with its last client, even if that client exits without a close", async () => {
  const store = freshStore({ lifetime: "last-close" });
  const child = startProcess(
    async ({ plasmid, say, hear }, name, directory) => {
      plasmid.Store.open(name, { directory, mustExist: true });
      say("open");
      await hear();
      process.exit(0);
    },
    store.name,
    directory,
  );
  await child.line();
  const other = sameStore(store);
  store.close();
  other.close();
  expect(existsSync(fileOf(store.name))).toBe(true);
  child.send("exit");
  await child.exited;
  expect(existsSync(fileOf(store.name))).toBe(false);
});

test("exit handlers that were added after the open can use the store, and the exit still closes it", async () => {
  const store = freshStore();
  const last = freshName();
  const events = store.subscribe({ kinds: ["death", "seal"] });
  const child = startProcess(
    ({ plasmid, say }, name, last, directory) => {
      const mine = plasmid.Store.open(name, { directory, mustExist: true });
      plasmid.Store.open(last, { directory, capacity: "4MiB", lifetime: "last-close" });
      process.on("exit", () => {
        mine.put("from the handler", { name: "farewell", pin: true });
        say(mine.peek("farewell"));
      });
      process.exit(0);
    },
    store.name,
    last,
    directory,
  );
  expect(await child.line()).toBe("from the handler");
  expect(await child.exited).toBe(0);
  expect(store.peek<string>("farewell")).toBe("from the handler");
  expect(store.stats().clients).toBe(1);
  expect(existsSync(fileOf(last))).toBe(false);
  store.put("after the exit");
  const kinds = [(await events.next()).value!.kind, (await events.next()).value!.kind];
  expect(kinds).toEqual(["seal", "seal"]);
});

test("the next open of a last-close store whose last client was killed creates a new store", async () => {
  const name = freshName();
  const child = startProcess(
    async ({ plasmid, say, hear }, store, folder) => {
      const options = { directory: folder, capacity: "4MiB", lifetime: "last-close" } as const;
      plasmid.Store.open(store, options).put("left behind", { name: "x", pin: true });
      say("put");
      await hear();
    },
    name,
    directory,
  );
  await child.line();
  await child.kill();
  expect(existsSync(fileOf(name))).toBe(true);
  const store = freshStore({ capacity: "8MiB", lifetime: "last-close" }, name);
  expect(store.peek("x")).toBeUndefined();
  expect(store.stats().capacity).toBe(8 * 2 ** 20);
  expect(store.stats().objects).toBe(0);
});

describe("hostile files are refused", () => {
  const hostile: [string, (file: string, good: string) => void][] = [
    ["a symbolic link to a valid file", (file, good) => symlinkSync(good, file)],
    ["a file that other users can read", file => chmodSync(file, 0o644)],
    ["an empty file", file => truncateSync(file, 0)],
    ["a file that ends within its tables", file => truncateSync(file, 8192)],
    ["a file that is one byte short", file => truncateSync(file, statSync(file).size - 1)],
    ["a text file", file => writeFileSync(file, "hello\n".repeat(10_000))],
    ["a file of random bytes", file => writeFileSync(file, randomBytes(1_000_000))],
    [
      "a directory",
      file => {
        rmSync(file);
        mkdirSync(file);
      },
    ],
    [
      "a FIFO",
      file => {
        rmSync(file);
        Bun.spawnSync(["mkfifo", "-m", "600", file]);
      },
    ],
    [
      "a valid file with one changed bit in its header",
      file => {
        const bytes = readFileSync(file);
        bytes[40]! ^= 1;
        writeFileSync(file, bytes);
      },
    ],
  ];
  for (const [what, spoil] of hostile) {
    test(what, () => {
      const store = freshStore({ capacity: "1MiB" });
      store.close();
      const file = fileOf(store.name);
      const good = join(directory, "good");
      renameSync(file, good);
      if (what.includes("link")) spoil(file, good);
      else {
        writeFileSync(file, readFileSync(good), { mode: 0o600 });
        spoil(file, good);
      }
      expect(() => freshStore({ capacity: "1MiB" }, store.name)).toThrow(BadSegmentError);
      expect(() => sameStore(store)).toThrow(BadSegmentError);
      rmSync(file, { recursive: true });
      rmSync(good);
    });
  }

  // Offsets in the superblock.
  for (const [what, at] of [
    ["version", 8],
    ["fingerprint of its fields", 16],
  ] as const) {
    test(`a valid file with the ${what} of another build, which can still be destroyed`, () => {
      const store = freshStore({ capacity: "1MiB" });
      store.put("whole", { name: "x", pin: true });
      store.close();
      const file = fileOf(store.name);
      const bytes = readFileSync(file);
      bytes[at]! ^= 2;
      writeFileSync(file, bytes);
      expect(() => sameStore(store)).toThrow(VersionError);
      expect(() => freshStore({ capacity: "1MiB" }, store.name)).toThrow("from an unreleased build");
      expect(readFileSync(file).equals(bytes)).toBe(true);
      Store.destroy(store.name, { directory });
      expect(existsSync(file)).toBe(false);
    });
  }

  test.if(canChown())("a file or a directory that belongs to another user", () => {
    const store = freshStore({ capacity: "1MiB" });
    store.close();
    const file = fileOf(store.name);
    chownSync(file, 65534, 65534);
    expect(() => sameStore(store)).toThrow(BadSegmentError);
    expect(() => freshStore({ capacity: "1MiB" }, store.name)).toThrow(/^(?!.*remove).*run as its owner/);
    expect(() => Store.destroy(store.name, { directory })).toThrow(BadSegmentError);
    expect(existsSync(file)).toBe(true);
    rmSync(file);
    const folder = `${directory}-theirs`;
    mkdirSync(folder, { mode: 0o700 });
    chownSync(folder, 65534, 65534);
    try {
      expect(() => Store.open("x", { directory: folder, capacity: "1MiB" })).toThrow(BadSegmentError);
      expect(readdirSync(folder)).toEqual([]);
    } finally {
      rmSync(folder, { recursive: true });
    }
  });

  test("a directory that other users can write to, and a symbolic link to a directory", () => {
    const folder = `${directory}-open`;
    mkdirSync(folder);
    chmodSync(folder, 0o777);
    const link = `${folder}-link`;
    symlinkSync(directory, link);
    try {
      expect(() => Store.open("x", { directory: folder, capacity: "1MiB" })).toThrow(BadSegmentError);
      expect(() => Store.open("x", { directory: link, capacity: "1MiB" })).toThrow();
    } finally {
      rmSync(folder, { recursive: true });
      rmSync(link);
    }
  });
});

test("a directory on a disk works, with a warning", async () => {
  const folder = join(tmpdir(), `plasmid-disk-${process.pid}`);
  const script = `
    const { Store } = await import(${JSON.stringify(join(import.meta.dir, "..", "..", "..", "src", "index.ts"))});
    const store = Store.open("d", { directory: ${JSON.stringify(folder)}, capacity: "1MiB" });
    console.log(store.peek(store.put("works")));
    store.close();
    Store.destroy("d", { directory: ${JSON.stringify(folder)} });`;
  const child = Bun.spawnSync([process.execPath, "-e", script]);
  rmSync(folder, { recursive: true, force: true });
  expect(child.stdout.toString().trim()).toBe("works");
  const onDisk = require("node:fs").statfsSync(tmpdir()).type !== 0x01021994;
  if (onDisk) expect(child.stderr.toString()).toContain("are on a disk");
});

test.if(canMount("tmpfs"))("a store of 4 TiB uses memory only for its contents, and can grow", async () => {
  const folder = join(testRoot(), `plasmid-huge-${process.pid}`);
  mkdirSync(folder);
  using _mount = {
    [Symbol.dispose]() {
      Bun.spawnSync(["umount", "-l", folder]);
      rmSync(folder, { recursive: true, force: true });
    },
  };
  expect(Bun.spawnSync(["mount", "-t", "tmpfs", "-o", "size=9t,mode=0700", "tmpfs", folder]).exitCode).toBe(0);
  expect(() => Store.open("s", { directory: folder, capacity: "8.5TiB" })).toThrow("between 1 MiB and 8 TiB");
  using store = Store.open("s", { directory: folder, capacity: "4TiB" });
  const values = Array.from({ length: 200 }, (_, i) => (i % 2 === 0 ? { i } : new Float64Array(i * i).fill(i)));
  const refs = values.map(value => store.put(value));
  store.resize("8TiB");
  expect(await Promise.all(refs.map(ref => store.get(ref)))).toEqual(values);
  expect(store.stats().capacity).toBe(2 ** 43);
  expect(statSync(join(folder, "s.plasmid")).blocks * 512).toBeLessThan(2 ** 25);
  store.check();
});

test("the default number of clients grows with the machine's processors", () => {
  expect(freshStore().stats().maxClients).toBe(Math.min(1024, Math.ceil(cpus().length / 16) * 64));
});

describe.if(canMount("tmpfs"))("a store that uses a small file system", () => {
  const folder = join(testRoot(), `plasmid-small-${process.pid}`);
  const hog = join(folder, "hog");
  const fill = () => {
    try {
      writeFileSync(hog, Buffer.alloc(16 * 2 ** 20));
    } catch {
      // The file system is full, as intended.
    }
  };
  // Each test has its own file system, because views of earlier stores still use pages.
  beforeEach(() => {
    mkdirSync(folder);
    expect(Bun.spawnSync(["mount", "-t", "tmpfs", "-o", "size=8m,mode=0700", "tmpfs", folder]).exitCode).toBe(0);
  });
  afterEach(() => {
    Bun.spawnSync(["umount", "-l", folder]);
    rmSync(folder, { recursive: true, force: true });
  });

  test("cannot be opened with a capacity above the size of the file system", () => {
    expect(() => Store.open("big", { directory: folder, capacity: "1GiB" })).toThrow(NoSpaceError);
    expect(() => Store.open("big", { directory: folder, capacity: "1GiB" })).toThrow("--shm-size");
    expect(readdirSync(folder)).toEqual([]);
  });

  test("reports an error while other files fill the file system, and works again afterwards", () => {
    const store = Store.open("s", { directory: folder, capacity: "7MiB" });
    const kept = store.put("kept", { pin: true });
    fill();
    // These are evicted, as in a full store.
    for (let i = 0; i < 200; i++) store.put(new Uint8Array(100_000).fill(i), { pin: false });
    expect(() => {
      for (let i = 0; i < 60; i++) store.put(new Uint8Array(100_000).fill(i), { pin: true });
    }).toThrow(NoSpaceError);
    expect(store.peek(kept)).toBe("kept");
    store.check();
    rmSync(hog);
    const ref = store.put(new Uint8Array(1_000_000).fill(7));
    expect(store.peek(ref)![999_999]).toBe(7);
    store.check();
    store.close();
    Store.destroy("s", { directory: folder });
  });

  test("moves objects to disk or to private memory when other files fill the file system", async () => {
    const spill = spillFolder();
    for (const options of [{ spill }, {}]) {
      const store = Store.open("f", { directory: folder, capacity: "7MiB", ...options });
      store.put(0);
      fill();
      const kept = [];
      for (let i = 0; i < 30; i++) {
        const ref = store.put(new Uint8Array(300_000).fill(i));
        kept.push("spill" in options ? ref : await store.get(ref));
      }
      for (const [i, one] of kept.entries()) {
        expect((one instanceof Uint8Array ? one : await store.get(one))[299_999]).toBe(i);
      }
      store.check();
      store.close();
      Store.destroy("f", { directory: folder });
      rmSync(hog);
    }
  });

  test("uses the remaining space when other files nearly fill the file system", () => {
    const store = Store.open("n", { directory: folder, capacity: "7MiB" });
    while (store.stats().committed < 4 * 2 ** 20) store.put(new Uint8Array(500_000), { pin: true });
    fill();
    truncateSync(hog, statSync(hog).size - 2.5 * 2 ** 20);
    const { objects } = store.stats();
    store.put(new Uint8Array(900_000), { pin: true });
    store.put(new Uint8Array(900_000), { pin: true });
    expect(store.stats().objects).toBe(objects + 2);
    store.close();
    Store.destroy("n", { directory: folder });
    rmSync(hog);
  });

  test("continues a waiting put when the file system has space again", async () => {
    const store = Store.open("w", { directory: folder, capacity: "7MiB", fullTimeout: FOREVER_MS });
    const value = new Uint8Array(4_000_000).fill(7);
    fill();
    const controller = new AbortController();
    const abandoned = store.putAsync(value, { signal: controller.signal }).catch(error => error);
    const waiting = store.putAsync(value, { timeout: FOREVER_MS });
    await Bun.sleep(250);
    controller.abort();
    expect(await abandoned).toBeInstanceOf(AbortedError);
    rmSync(hog);
    const ref = await waiting;
    expect(store.peek(ref)![3_999_999]).toBe(7);
    store.free(ref);
    Bun.gc(true);
    store.trim();
    fill();
    // A process without the store frees the space while this thread blocks.
    const other = Bun.spawn(["sh", "-c", `sleep 0.3; rm ${hog}`]);
    expect(store.peek(store.put(value))![3_999_999]).toBe(7);
    await other.exited;
    store.check();
    store.close();
    Store.destroy("w", { directory: folder });
  });

  test("continues a waiting put when the spill disk has space again", async () => {
    const store = freshStore({ capacity: "2MiB", spill: folder });
    fill();
    for (let i = 0; i < 3; i++) store.put(new Uint8Array(600_000), { pin: true });
    const waiting = store.putAsync(new Uint8Array(600_000).fill(7), { timeout: FOREVER_MS });
    const before = process.cpuUsage();
    const idleMs = scaled(400, 1000);
    await Bun.sleep(idleMs);
    // The put must not wake itself again and again by its own attempts.
    const { user, system } = process.cpuUsage(before);
    expect(user + system).toBeLessThan(idleMs * 500);
    rmSync(hog);
    expect(store.peek(await waiting)![599_999]).toBe(7);
    store.check();
  });
});

test("a store can hold more than a million objects", () => {
  const store = freshStore({ capacity: "512MiB" });
  const list = Array.from({ length: 10_000 }, (_, i) => i);
  const times = repetitions(105);
  for (let i = 0; i < times; i++) store.putMany(list, { pin: true });
  expect(store.stats().objects).toBe(times * 10_000);
  store.check();
}, 60_000);
