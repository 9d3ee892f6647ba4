import { afterEach, describe, expect, test } from "bun:test";
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { decode } from "../../src/codec/index.ts";
import { Bytes } from "../../src/codec/scan/bytes.ts";
import { readItem } from "../../src/codec/scan/item.ts";
import { FreedError, type ObjectRef, Store, VersionError } from "../../src/index.ts";
import type { Description } from "../codec/describe.ts";
import { meaning, type Vector } from "../codec/vectors.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { Child, startProcess } from "../store/process.ts";
import { CACHE, contents } from "./contents.ts";
import { type Facts, FIRST_RELEASE, RELEASES } from "./releases.ts";

cleanUpAfterEach();

describe("messages of all releases", () => {
  const recorded = RELEASES.flatMap(release =>
    release.has("messages.json") ? release.readJson<Vector[]>("messages") : [],
  );
  const messages = [...new Map(recorded.map(message => [message.bytes, message])).values()];

  for (const message of messages) {
    test(`still decode: ${message.name}`, () => expect(meaning(message)).toEqual(thawed(message.value) as never));
  }

  test("still decode: a shared buffer", () => {
    const shared = new SharedArrayBuffer(8);
    expect(decode(FIRST_RELEASE.read("shared.bin"), { shared: [shared] })).toBe(shared);
  });

  test("cover every type of the released format", () => {
    const table = readFileSync(join(root, "docs/internals/format.md"), "utf8").matchAll(/^\| (-?\d+) \| [^|]+ \|/gm);
    const released = new Set([...table].map(([, type]) => Number(type)).filter(type => type < 58 || type > 79));
    const seen = new Set(messages.flatMap(({ bytes }) => typesOf(Uint8Array.fromHex(bytes))));
    // Only the kept stores contain references, 47 is the shared buffer, and Bun, which records, cannot create 57.
    const missing = [...released].filter(type => !seen.has(type) && ![4, 47, 57].includes(type));
    expect(missing).toEqual([]);
    expect(seen.size).toBeGreaterThan(40);
  });
});

/** Up to 0.9, a message recorded what was frozen or read-only. A read is now a copy that may be modified. */
function thawed(description: Description): Description {
  const [WRITABLE_AND_CONFIGURABLE, FROZEN_FUNCTION] = [5, 8];
  return JSON.parse(JSON.stringify(description), (key, value) => {
    if (key === "lock") return undefined;
    if (value?.type === "function" && value.parts[1] & FROZEN_FUNCTION) {
      // The only members of the recorded one are its `length` and `name`, which were listed because they were frozen.
      expect(value.parts.slice(6)).toEqual([0, "length", 0, 0, "name", ""]);
      return { ...value, parts: value.parts.slice(0, 6).with(1, value.parts[1] - FROZEN_FUNCTION) };
    }
    if (key !== "extra") return value;
    return value.map(([name, flags, member]: number[]) => [name, flags! | WRITABLE_AND_CONFIGURABLE, member]);
  });
}

/** Returns the extension types of a message in the order of their headers. */
function typesOf(message: Uint8Array): number[] {
  const found: number[] = [];
  const bytes = new Bytes(message);
  while (bytes.p < message.length) {
    const lead = message[bytes.p]!;
    if ((lead >= 0xc7 && lead <= 0xc9) || (lead >= 0xd4 && lead <= 0xd8)) {
      const header = new Bytes(message, bytes.p);
      header.token();
      found.push((header.uint(1) << 24) >> 24);
      // A graph consists of its version and its value.
      if (found.at(-1) === 127) {
        bytes.p = header.p + 1;
        continue;
      }
    }
    readItem(bytes);
  }
  return found;
}

describe.each(RELEASES.map(release => [release.name, release] as const))("stores of %s", (_, release) => {
  test("a closed store opens with all of its objects, including those on disk", async () => {
    const store = freshStore({ capacity: undefined }, release.restoreWithSpill(directory, "closed"));
    const { refs, freed } = release.readJson<Facts>("closed");
    expect(store.stats()).toMatchObject({ capacity: 1 << 20, maxObjects: 64, quarantinedTotal: 0, objects: 9 });
    for (const [name, value] of Object.entries(contents())) {
      expect(await store.get(name)).toEqual(value);
      const ref = store.parse(refs[name]!);
      expect(await store.get(ref)).toEqual(value);
      store.unpin(ref);
      expect(() => store.unpin(ref)).toThrow("pin");
    }
    expect(() => store.parse(freed)).toThrow(FreedError);
    store.check();
    store.put(new Uint8Array(100_000), { name: "new" });
    store.check();
  });

  test("a store opened with checksums computes them for new and restored objects", async () => {
    const store = freshStore({ capacity: undefined, checksum: true }, release.restoreWithSpill(directory, "closed"));
    expect(store.internals.maintenance.checkPayloads(false).verified).toBe(0);
    for (const [name, value] of Object.entries(contents())) expect(await store.get(name)).toEqual(value);
    store.put(new Uint8Array(100_000), { name: "new", pin: "name" });
    store.check({ payloads: true });
    expect(store.internals.maintenance.checkPayloads(false).verified).toBeGreaterThan(1);
  });

  test("a store that is restored keeps its spill files when a process closes the destroyed original", async () => {
    const original = freshStore({ capacity: undefined }, release.restoreWithSpill(directory, "closed"));
    const { refs } = release.readJson<Facts>("closed");
    for (const name of Object.keys(contents())) {
      await original.get(name);
      original.unpin(original.parse(refs[name]!));
    }
    original.put(new Uint8Array(100_000), { name: "new" });
    Store.destroy(original.name, { directory });
    release.restoreWithSpill(directory, "closed", original.name);
    original.close();
    const store = freshStore({ capacity: undefined }, original.name);
    for (const [name, value] of Object.entries(contents())) expect(await store.get(name)).toEqual(value);
  });

  test("a store whose process was killed opens without that process's references and drafts", async () => {
    release.restoreStore(directory, "killed");
    const store = freshStore({ capacity: "1MiB" }, "killed");
    const { refs } = release.readJson<Facts>("killed");
    const { inner, again } = (await store.get(store.parse(refs.outer!))) as { inner: ObjectRef; again: ObjectRef[] };
    expect(String(inner)).toBe(refs.inner!);
    expect(again[0]).toBe(inner);
    expect(await store.get(inner)).toBe("inner");
    const twice = store.parse(refs.twice!);
    store.unpin(twice);
    expect(store.peek("twice")).toBe("twice");
    store.unpin(twice);
    expect(store.contains("unfinished")).toBe(false);
    store.check();
    expect(store.stats()).toMatchObject({ clients: 1, quarantinedTotal: 0 });
  });

  test("a store evicts the least recently used object first", () => {
    release.restoreStore(directory, "killed");
    const store = freshStore({ capacity: "1MiB" }, "killed");
    const gone: string[] = [];
    for (let i = 0; i < 52 && gone.length < CACHE.length; i++) {
      store.put(new Uint8Array(20_000), { pin: true });
      const names = new Set([...store.objects()].map(({ name }) => name));
      gone.push(...CACHE.filter(name => !names.has(name) && !gone.includes(name)));
    }
    expect(gone).toEqual([...CACHE]);
  });

  test("a truncated store is refused and stays unchanged", () => {
    const file = release.restoreStore(directory, "killed");
    const bytes = readFileSync(file).subarray(0, -4096);
    writeFileSync(file, bytes);
    expect(() => freshStore({}, "killed")).toThrow("bytes, its superblock says");
    expect(readFileSync(file).equals(bytes)).toBe(true);
    Store.destroy("killed", { directory });
  });
});

test("several processes can open a store of the first release at once: one converts it while the others wait", async () => {
  const children = Array.from({ length: 4 }, () =>
    startProcess(async ({ plasmid, say, hear }, directory) => {
      for (say("ready"); await hear();) {
        using store = plasmid.Store.open("killed", { directory });
        store.check();
        say(store.peek("twice"));
      }
    }, directory),
  );
  for (const child of children) await child.line();
  for (let round = 0; round < 8; round++) {
    FIRST_RELEASE.restoreStore(directory, "killed");
    for (const child of children) child.send("open");
    for (const child of children) expect(await child.line()).toBe("twice");
    Store.destroy("killed", { directory });
  }
});

test("the commands top and fsck refuse a store of the first release without converting it", () => {
  const file = FIRST_RELEASE.restoreStore(directory, "killed");
  const before = readFileSync(file);
  for (const command of ["top", "fsck"]) {
    const args = [process.execPath, join(root, "src", "cli", "main.ts"), command, "killed", "--directory", directory];
    const { exitCode, stderr } = Bun.spawnSync(args, { stderr: "pipe" });
    expect(exitCode).toBe(1);
    expect(stderr.toString()).toContain("killed.plasmid belongs to plasmid-store 0.1.");
  }
  expect(readFileSync(file).equals(before)).toBe(true);
  Store.destroy("killed", { directory });
});

describe.skipIf(!FIRST_RELEASE.runs)("a process of the first release beside one of this version", () => {
  // Not in shared memory, which containers mount with noexec.
  const installed = join(tmpdir(), `plasmid-old-${process.pid}`);
  const old = (code: string) => {
    const { entry, library } = FIRST_RELEASE.install(installed);
    return new Child([
      process.execPath,
      "-e",
      `process.env.PLASMID_LIBRARY = ${JSON.stringify(library)};
      const plasmid = await import(${JSON.stringify(entry)});
      const say = value => require("node:fs").writeSync(1, JSON.stringify(value) + "\\n");
      const directory = ${JSON.stringify(directory)};
      const tried = work => { try { return work(); } catch (error) { return { code: error.code, message: error.message }; } };
      ${code}`,
    ]);
  };
  afterEach(() => rmSync(installed, { recursive: true, force: true }));

  test("keeps its store: this version refuses the store, and converts it after the process has exited", async () => {
    const child = old(`
      const store = plasmid.Store.open("shared", { directory, capacity: "1MiB" });
      store.put({ from: "old" }, { name: "x", pin: true });
      say("ready");
      for await (const line of console) {
        say([store.peek("x"), String(store.put(line, { name: line })) !== "", tried(() => store.check())]);
      }`);
    await child.json();
    const file = join(directory, "shared.plasmid");
    const before = readFileSync(file);
    for (let i = 0; i < 3; i++) {
      expect(() => freshStore({}, "shared")).toThrow(VersionError);
      expect(() => freshStore({}, "shared")).toThrow(`process ${child.pid}`);
    }
    expect(readFileSync(file).equals(before)).toBe(true);
    child.send("y");
    expect(await child.json<unknown>()).toEqual([{ from: "old" }, true, null]);
    await child.kill();
    const store = freshStore({ capacity: "1MiB" }, "shared");
    expect(store.peek("x")).toEqual({ from: "old" });
    store.check();
  });

  test("refuses a store of this version and does not change it", async () => {
    const store = freshStore({ capacity: "1MiB" }, "newer");
    const ref = store.put("new", { name: "x", pin: true }); // the file changes when a ref is collected
    const file = join(directory, "newer.plasmid");
    const before = readFileSync(file);
    const child = old(`
      const open = () => { using store = plasmid.Store.open("newer", { directory, capacity: "1MiB" }); };
      say([tried(open), tried(open), plasmid.Store.list({ directory })]);`);
    const [first, second, list] = await child.json<[{ code: string }, { code: string }, string[]]>();
    expect([first.code, second.code]).toEqual(["ERR_PLASMID_VERSION", "ERR_PLASMID_VERSION"]);
    expect(list).toContain("newer");
    expect(readFileSync(file).equals(before)).toBe(true);
    expect(store.peek(ref)).toBe("new");
    store.check();
  });

  test("creates a store at the same moment: one version gets it, and the other may get a version error", async () => {
    const child = old(`
      for await (const name of console) say(tried(() => { using store = plasmid.Store.open(name, { directory, capacity: "1MiB" }); store.put(1, { name: "x", pin: true }); return "mine"; }));`);
    for (let i = 0; i < 20; i++) {
      const name = `race-${i}`;
      child.send(name);
      let mine: unknown = "mine";
      try {
        using store = Store.open(name, { directory, capacity: "1MiB" });
        if (!store.contains("x")) store.put(1, { name: "x", pin: true });
      } catch (error) {
        mine = (error as VersionError).code;
      }
      const theirs = await child.json<unknown>();
      const codes = [mine, (theirs as { code?: string }).code ?? theirs];
      expect(codes).toContain("mine");
      for (const code of codes) expect(["mine", "ERR_PLASMID_VERSION"]).toContain(code as string);
      using after = Store.open(name, { directory });
      expect(after.peek("x")).toBe(1);
      after.check();
      Store.destroy(name, { directory });
    }
  });

  test("loses its store when this version destroys it", async () => {
    const spill = join(directory, "spill");
    const child = old(`
      const store = plasmid.Store.open("doomed", { directory, capacity: "1MiB", spill: ${JSON.stringify(spill)} });
      for (let i = 0; i < 4; i++) store.put(new Uint8Array(400_000), { pin: true });
      say("ready");
      for await (const line of console) say(tried(() => store.put(line)));`);
    await child.json();
    expect(readdirSync(spill)).toHaveLength(1);
    Store.destroy("doomed", { directory });
    expect(readdirSync(spill)).toEqual([]);
    child.send("x");
    expect((await child.json<{ code: string }>()).code).toBe("ERR_PLASMID_DESTROYED");
    expect(existsSync(join(directory, "doomed.plasmid"))).toBe(false);
  });
});
