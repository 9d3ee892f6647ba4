import { describe, expect, test } from "bun:test";
import { closeSync, openSync, readFileSync, readSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { CapacityError, ObjectLostError, type ObjectRef, Store, VersionError } from "../../src/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../store/fresh.ts";
import { Child } from "../store/process.ts";
import { temporaryFolder } from "../support/program.ts";
import { installForTests } from "./installed.ts";
import { env } from "./live.ts";
import { FIRST_RELEASE, releaseOf } from "./releases.ts";

// Stores of layout 6 that a running process of release 0.2 writes, with the features that the recorded ones lack.

cleanUpAfterEach();

const release = releaseOf("0.2");

const fileOf = (name: string) => join(directory, `${name}.plasmid`);

function readAt(file: string, at: number, length: number): Buffer {
  const [fd, bytes] = [openSync(file, "r"), Buffer.alloc(length)];
  readSync(fd, bytes, 0, length, at);
  closeSync(fd);
  return bytes;
}

function writeAt(file: string, at: number, bytes: NodeJS.ArrayBufferView): void {
  const fd = openSync(file, "r+");
  writeSync(fd, bytes, 0, bytes.byteLength, at);
  closeSync(fd);
}

/** Sets the two words after the magic number: the layout, and the page size with the step of a conversion. */
const markStep = (file: string, layout: number, page: number) => writeAt(file, 8, Uint32Array.of(layout, page));

describe.skipIf(!release.runs)("a store of 0.2", () => {
  const installed = installForTests(release);

  /** Runs code in a process of the release, which then waits to be killed. */
  const old = (code: string) =>
    new Child(
      [
        process.execPath,
        "-e",
        `const { Store } = await import(${JSON.stringify(join(installed.path, "src/index.ts"))});
        const say = value => require("node:fs").writeSync(1, JSON.stringify(value) + "\\n");
        const directory = ${JSON.stringify(directory)};
        const tried = work => { try { return work(); } catch (error) { return error.code; } };
        ${code}
        for await (const line of console) say(eval(line));`,
      ],
      env,
    );

  async function runOld<T>(code: string): Promise<T> {
    const child = old(code);
    const result = await child.json<T>();
    await child.kill();
    return result;
  }

  test("is refused unchanged while the release has it open, and converted afterwards", async () => {
    const child = old(`
      const store = Store.open("busy", { directory, capacity: "1MiB" });
      const ref = store.put("old", { name: "x", pin: true });
      say("ready");`);
    await child.json();
    const before = readFileSync(fileOf("busy"));
    expect(() => freshStore({}, "busy")).toThrow(VersionError);
    expect(() => freshStore({}, "busy")).toThrow(
      new RegExp(`is open in process ${child.pid}, which runs plasmid-store 0.2.*stop`),
    );
    expect(readFileSync(fileOf("busy")).equals(before)).toBe(true);
    child.send(`[store.peek(store.put("more", { name: "y", pin: true })), tried(() => store.check())]`);
    expect(await child.json<unknown>()).toEqual(["more", null]);
    await child.kill();
    const store = freshStore({ capacity: "1MiB" }, "busy");
    expect([store.peek("x"), store.peek("y")]).toEqual(["old", "more"]);
    store.check();
  });

  test("cannot be opened by the release once its conversion has begun", async () => {
    const child = old(`say("ready");`);
    await child.json();
    const file = release.restoreStore(directory, "killed");
    const expectRefusal = async () => {
      const before = readAt(file, 0, 65536);
      child.send(`tried(() => Store.open("killed", { directory }))`);
      expect(await child.json<unknown>()).toBe("ERR_PLASMID_VERSION");
      expect(readAt(file, 0, 65536).equals(before)).toBe(true);
    };
    for (const step of [2, 1]) {
      markStep(file, 7, 4096 | step);
      await expectRefusal();
    }
    freshStore({ capacity: undefined }, "killed").close();
    await expectRefusal();
    expect(freshStore({ capacity: undefined }, "killed").peek("twice")).toBe("twice");
  });

  test("keeps its growth, its limits, every kind of pin, its counters and objects larger than itself", async () => {
    using spill = temporaryFolder("spill");
    const { texts, stats } = await runOld<{ texts: Record<string, string>; stats: Record<string, number> }>(`
      const options = { directory, capacity: "1MiB", maxObjects: 2000, maxClients: 130, quota: "3MiB" };
      const store = Store.open("rich", { ...options, spill: ${JSON.stringify(spill.path)} });
      const oversize = store.put(new Uint8Array(2 ** 21).fill(1), { name: "oversize", pin: true });
      store.resize("4MiB");
      const held = [oversize, store.put("first", { name: "replaced" })];
      held.push(store.put("second", { name: "replaced", replace: true, pin: "name" }));
      for (let i = 0; i < 3000; i++) held.push(store.put(i, { name: "n" + i, pin: "name" }));
      for (let i = 0; i < 8; i++) held.push(store.put(new Uint8Array(2 ** 19).fill(i), { name: "big" + i, pin: true }));
      const put = value => held[held.push(store.put(value)) - 1];
      const texts = {
        timed: put("timed").export({ ttlMs: 3_600_000 }),
        owned: put("owned").export({ owner: "process" }),
        json: put("json").toJSON(),
        first: String(held[1]),
      };
      say({ texts, stats: store.stats() });`);
    const store = freshStore({ capacity: "1MiB", quota: "2MiB" }, "rich");
    const { capacity, maxObjects, maxClients, sealedTotal, spilledTotal, diskBytes } = stats;
    expect(spilledTotal).toBeGreaterThan(0);
    expect(store.stats()).toMatchObject({ capacity, maxObjects, maxClients, sealedTotal, spilledTotal, diskBytes });
    const pinsOf = (text: string) => [...store.objects()].find(({ ref }) => text.startsWith(ref))!.pins;
    expect([texts.timed!, texts.owned!, texts.json!, texts.first!].map(pinsOf)).toEqual([1, 0, 1, 0]);
    expect(Object.values(texts).map(text => store.peek(store.parse(text)))).toEqual(Object.keys(texts));
    for (let i = 0; i < 3000; i++) expect(store.peek(`n${i}`)).toBe(i);
    expect(await store.get("oversize")).toEqual(new Uint8Array(2 ** 21).fill(1));
    expect(await store.get("big0")).toEqual(new Uint8Array(2 ** 19));

    store.resize("16MiB");
    expect(() => store.resize("9GiB")).toThrow(CapacityError);
    const second = [...store.objects()].find(({ name }) => name === "replaced")!;
    expect(second.pinned.byName).toBe(true);
    store.put("third", { name: "replaced", replace: true });
    expect([...store.objects()].some(({ ref }) => ref === second.ref)).toBe(false);
    expect(store.stats().quarantinedTotal).toBe(0);
    store.check();
  });

  test("keeps its node number and its refs to other nodes, and loses what a dead process had promised", async () => {
    const remote = `plasmid:${"12345678".repeat(4)}@7/00000000000000ab`;
    const { number, promised } = await runOld<{ number: string; promised: string }>(`
      const store = Store.open("node", { directory, capacity: "1MiB" });
      const node = store.node;
      store.server.claim();
      node.join();
      const refs = [store.parse(${JSON.stringify(remote)}), store.promise()];
      store.put(refs, { name: "refs", pin: true });
      say({ number: node.number, promised: String(refs[1]).split("@")[0] });`);
    const store = freshStore({ capacity: undefined }, "node");
    expect(number).toMatch(/^[0-9a-f]{16}$/);
    expect(store.internals.node.number).toBe(number);
    const [far, unfinished] = store.peek<ObjectRef[]>("refs")!;
    expect(far!.export({ owner: "process" })).toContain("/00000000000000ab");
    expect(String(unfinished)).toStartWith(promised);
    await expect(store.get(unfinished!)).rejects.toThrow(ObjectLostError);
    store.check();
  });

  test.each(["completed", "interrupted while writing", "interrupted while moving"])(
    "may come from a conversion of layout 5 that the release has %s",
    async outcome => {
      const file = FIRST_RELEASE.restoreStore(directory, "killed");
      if (outcome === "interrupted while writing") markStep(file, 6, 1);
      else await runOld(`Store.open("killed", { directory }).close(); say("converted");`);
      if (outcome === "interrupted while moving") {
        writeAt(file, statSync(file).size - 65536, readAt(file, 0, 65536));
        markStep(file, 6, 2);
      }
      const store = freshStore({ capacity: undefined }, "killed");
      expect(store.peek("twice")).toBe("twice");
      store.resize("16MiB");
      expect(store.peek(store.put(new Uint8Array(15 << 20)))!.length).toBe(15 << 20);
      store.check();
    },
  );

  test("is destroyed under the release's process by Store.destroy", async () => {
    const child = old(`const store = Store.open("doomed", { directory, capacity: "1MiB" }); say("ready");`);
    await child.json();
    Store.destroy("doomed", { directory });
    child.send("tried(() => store.put(1))");
    expect(await child.json<unknown>()).toBe("ERR_PLASMID_DESTROYED");
  });
});
