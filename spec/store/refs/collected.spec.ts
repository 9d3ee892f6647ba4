import { expect, test } from "bun:test";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Store } from "../../../src/index.ts";
import { scaled } from "../../support/long.ts";
import { runText, well } from "../../support/program.ts";
import { cleanUpAfterEach, collected, directory, freshName, freshStore } from "../fresh.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

const descriptors = () => readdirSync("/proc/self/fd").length;

test("Store objects of one thread share the descriptors of their store, and can be closed one by one", async () => {
  const first = freshStore();
  const before = descriptors();
  const others = Array.from({ length: 50 }, () => Store.open(first.name, { directory }));
  expect(descriptors()).toBe(before);
  first.close();
  const ref = others[0]!.put("kept");
  others[1]!.close();
  // Each Store that is still open is woken.
  const waits = others.slice(2).map(store => store.get("later", { timeout: 20_000 }));
  others[0]!.put(7, { name: "later" });
  expect(await Promise.all(waits)).toEqual(waits.map(() => 7));
  expect(others[0]!.peek(ref)).toBe("kept");
  for (const store of others) store.close();
  const again = Store.open(first.name, { directory });
  setTimeout(() => again.put(8, { name: "last" }), 5);
  expect(await again.get<number>("last", { timeout: 20_000 })).toBe(8);
  again.close();
});

test("the garbage collector closes an abandoned Store once no ref and no view of it is left", async () => {
  const name = freshName();
  const open = () => Store.open(name, { directory, capacity: "4MiB", lifetime: "last-close" });
  const exists = () => Store.list({ directory }).includes(name);
  const before = descriptors();
  const kept: unknown[] = [];
  (() => {
    for (let i = 0; i < 500; i++) open().put(i);
    const store = open();
    kept.push(store.put("a ref"), store.peek(store.put(new Uint8Array(100_000).fill(7))));
  })();
  expect(descriptors()).toBeLessThan(before + 10);
  for (const _ of [0, 1]) {
    expect(await collected(() => !exists(), scaled(10, 100))).toBe(false);
    if (kept.length === 1) expect((kept[0] as Uint8Array)[99_999]).toBe(7);
    kept.shift();
  }
  expect(await collected(() => !exists(), 2000)).toBe(true);
  expect(await collected(() => descriptors() <= before, 2000)).toBe(true);
}, 60_000);

test("stores with named or pinned objects outlive their abandoned Store objects, up to eight of them", async () => {
  const { stdout, ...ended } = await runText(`import { Store } from "plasmid-store";
    const open = name => Store.open(name, { capacity: "1MiB", lifetime: "last-close" });
    const collect = async isOver => {
      for (let i = 0; i < 500 && !isOver(Store.list()); i++) { Bun.gc(true); await Bun.sleep(10); }
      return Store.list();
    };
    (() => { open("cache").put(1); open("named").put(1, { name: "a" }); open("pinned").put(1, { pin: true }); })();
    console.log((await collect(names => !names.includes("cache"))).join());
    // At most eight such stores stay open.
    (() => { for (let i = 0; i < 20; i++) open("more-" + i).put(1, { name: "a" }); })();
    console.log((await collect(names => names.length <= 8)).length);
    using named = Store.open("named");
    console.log(named.peek("a"), named.stats().capacity >> 20);`);
  expect(ended).toEqual(well);
  expect(stdout).toBe("named,pinned\n8\n1 1\n");
}, 60_000);

test("a store that is opened only for other processes outlives its abandoned Store", async () => {
  const { stdout, ...ended } = await runText(`import { Store } from "plasmid-store";
    const open = name => Store.open(name, { capacity: "1MiB", lifetime: "last-close" });
    (() => { open("unused"); open("cache").put(1); })();
    for (let i = 0; i < 500 && Store.list().includes("cache"); i++) { Bun.gc(true); await Bun.sleep(10); }
    console.log(Store.list().join());`);
  expect(ended).toEqual(well);
  expect(stdout).toBe("unused\n");
}, 60_000);

test("repeated open, put, get and close leak no memory", async () => {
  const limitMiB = 10;
  const child = startProcess(
    async ({ plasmid, say }, directory, name, measured, limitMiB) => {
      const { readFileSync } = await import("node:fs");
      const sizes = () => {
        const status = readFileSync("/proc/self/status", "utf8");
        return ["VmSize", "VmRSS"].map(key => Number(new RegExp(`${key}:\\s+(\\d+)`).exec(status)![1]) / 1024);
      };
      const array = new Uint8Array(100_000);
      const cycles = async (times: number) => {
        for (let i = 0; i < times; i++) {
          const store = plasmid.Store.open(name, { directory, capacity: "4MiB" });
          if (store.peek(store.put(array))?.length !== 100_000) throw new Error("wrong");
          store.close();
          // A closed store holds memory and descriptors until its views are collected.
          if (i % 100 === 0) Bun.gc(true);
        }
        for (let i = 0; i < 5; i++) {
          Bun.gc(true);
          await Bun.sleep(20);
        }
      };
      // The engine itself grows until it has compiled everything.
      await cycles(1000);
      // A leak grows in every round. The engine's compilers and allocator add up to 20 MiB in single ones.
      let grownMiB = Number.POSITIVE_INFINITY;
      for (let round = 0; round < 4 && grownMiB >= limitMiB; round++) {
        const before = sizes();
        await cycles(measured);
        grownMiB = Math.max(...sizes().map((size, i) => size - before[i]!));
      }
      say(grownMiB);
    },
    directory,
    freshName(),
    scaled(500, 3000),
    limitMiB,
  );
  expect(await child.json<number>()).toBeLessThan(limitMiB);
}, 60_000);

test("reloads by bun --hot leak no Store", async () => {
  const folder = mkdtempSync(join(tmpdir(), "plasmid-hot-"));
  const program = join(folder, "program.ts");
  const write = (turn: number) =>
    writeFileSync(
      program,
      `import { Store } from ${JSON.stringify(join(import.meta.dir, "..", "..", "..", "src", "index.ts"))};
      import { readdirSync } from "node:fs";
      const store = Store.open("hot", { directory: ${JSON.stringify(directory)}, capacity: "4MiB" });
      const ref = store.put(${turn});
      const load = (globalThis.load = {});
      const look = () => {
        // One change of the file may cause two reloads. Only the last one keeps its Store.
        if (globalThis.load !== load) return;
        Bun.gc(true);
        const { handles } = store.stats();
        if (handles > 2) return setTimeout(look, 50);
        console.log(${turn}, readdirSync("/proc/self/fd").length, process.listenerCount("exit"), store.peek(ref));
      };
      setTimeout(look, 10);
      globalThis.alive ??= setInterval(() => {}, 1000);`,
    );
  write(1);
  const child = Bun.spawn([process.execPath, "--hot", program], { stdout: "pipe", stderr: "inherit" });
  const seen: number[][] = [];
  try {
    let text = "";
    const decoder = new TextDecoder();
    for await (const chunk of child.stdout) {
      text += decoder.decode(chunk, { stream: true });
      const line = text.split("\n").find(each => each.startsWith(`${seen.length + 1} `));
      if (line === undefined) continue;
      seen.push(line.split(" ").map(Number));
      if (seen.length === 6) break;
      write(seen.length + 1);
    }
  } finally {
    child.kill();
    await child.exited;
    rmSync(folder, { recursive: true });
    Store.destroy("hot", { directory });
  }
  expect(seen.map(([turn]) => turn)).toEqual([1, 2, 3, 4, 5, 6]);
  expect(seen[5]!.slice(1, 3)).toEqual(seen[1]!.slice(1, 3));
}, 60_000);
