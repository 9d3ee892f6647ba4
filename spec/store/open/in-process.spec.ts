import { describe, expect, test } from "bun:test";
import { updateMemoryCore } from "../../../scripts/build/memory-core.ts";
import { linuxOnlyLines } from "../../../scripts/lint/linux-only.ts";
import { decide } from "../../../src/native/backend.ts";
import { CORE_VERSION } from "../../../src/native/code.ts";
import { runText, unbundled, well } from "../../support/program.ts";

await updateMemoryCore();

const IN_PROCESS = 'process.env.PLASMID_BACKEND = "memory"; const { Store } = await import("plasmid-store");';

/** Makes the program believe that it runs on another system. `read` collects the Linux paths that it uses. */
const ELSEWHERE = `import { mock } from "bun:test";
  import * as fs from "node:fs";
  Object.defineProperty(process, "platform", { value: "darwin" });
  process.getuid = process.geteuid = undefined;
  delete process.env.PLASMID_BACKEND;
  delete process.env.PLASMID_DIRECTORY;
  const read = [];
  const watched = Object.fromEntries(Object.entries(fs).map(([name, call]) => [name, !name.endsWith("Sync") ? call : (path, ...rest) => {
    if (/^\\/(proc|dev|sys)\\//.test(path)) read.push(path);
    return call(path, ...rest);
  }]));
  mock.module("node:fs", () => ({ ...watched, default: watched }));
  const { Store } = await import("plasmid-store");`;

const USES = `const store = Store.open("elsewhere", { capacity: "16MiB" });
  const pending = store.get("later");
  store.put({ rows: new Float64Array(10_000).fill(2), made: new Date(0) }, { name: "later" });
  const { rows, made } = await pending;
  console.log(store.shared, rows.length, rows[9_999], made.getTime(), Store.list().join());
  store.close();`;

test("stores are in-process on systems without a core, or with PLASMID_BACKEND=memory", () => {
  expect(decide(undefined, "linux", "x64")).toBe(false);
  expect(decide("", "linux", "arm64")).toBe(false);
  expect(decide("memory", "linux", "x64")).toBe(true);
  expect(decide(undefined, "linux", "riscv64")).toBe(true);
  expect(decide(undefined, "darwin", "arm64")).toBe(true);
  expect(decide(undefined, "win32", "x64")).toBe(true);
  expect(() => decide("shm", "linux", "x64")).toThrow('PLASMID_BACKEND is "shm"');
});

test("linuxOnlyLines finds code that needs Linux, but no comments about Linux", () => {
  const text = '/** See /proc/self. */\nread("/proc/self/maps");\n// /dev/shm\nconst id = process.getuid!();';
  expect(linuxOnlyLines(text)).toEqual([2, 4]);
});

describe("an in-process store", () => {
  test("can be opened and closed more often than the core has descriptors, and still wakes its waiters", async () => {
    const ended = await runText(`${IN_PROCESS}
      // A live view keeps the segment attached, which makes the other opens cheap.
      const first = Store.open("again", { capacity: "1MiB" });
      globalThis.view = first.peek(first.put(new Uint8Array(100_000)));
      first.close();
      for (let i = 1; i <= 4200; i++) {
        Store.open("again").close();
        if (i % 200 === 0) Bun.gc(true);
      }
      using store = Store.open("again");
      setTimeout(() => store.put("woken", { name: "later" }), 10);
      console.log(await store.get("later"));`);
    expect(ended).toEqual({ ...well, stdout: "woken\n" });
  });

  test("works on a system without a core, warns once, and reads no Linux path", async () => {
    const { stderr, ...ended } = await runText(`${ELSEWHERE} ${USES} Store.open("b").close();
      (await import("node:fs")).existsSync("/proc/self");
      console.log(read.join());`);
    expect({ ...ended, stderr: "" }).toEqual({ ...well, stdout: "false 10000 2 0 elsewhere\n/proc/self\n" });
    expect(stderr.match(/there is no shared memory for stores on darwin/g)).toHaveLength(1);
  });

  test("needs no temporary directory, and reuses the space of copies", async () => {
    const loop = `const small = Store.open("small", { capacity: "4MiB" });
      for (let i = 0; i < 50; i++) {
        small.put(new Uint8Array(1 << 20).fill(i), { name: "last", replace: true });
        if (small.lease("last").use(view => view[5]) !== i) throw new Error("wrong");
        Bun.gc(true);
        await Bun.sleep(1);
      }
      small.close();`;
    const text = `process.env.TMPDIR = "/proc"; ${IN_PROCESS} ${USES} ${loop}`;
    expect(await runText(text)).toEqual({ ...well, stdout: "false 10000 2 0 elsewhere\n" });
  });

  test("refuses features that need other processes or a disk, and gives a pool no workers", async () => {
    const program = `${IN_PROCESS}
      const { connect } = await import("plasmid-store/cluster");
      const { Pool } = await import("plasmid-store/tasks");
      const message = error => error.code + ": " + error.message;
      try { Store.open("disk", { spill: "/tmp" }); } catch (error) { console.log(message(error)); }
      console.log(await connect("a").catch(message));
      console.log(await Pool.connect("a").catch(message));
      await using pool = await Pool.open("pool", { workers: 4, capacity: "4MiB" });
      console.log(pool.workers, pool.store.shared);`;
    const { stdout, ...ended } = await runText(program);
    expect(ended).toEqual(well);
    const lines = stdout.trim().split("\n");
    expect(lines[0]).toStartWith("ERR_PLASMID_PLATFORM: An in-process store cannot spill to disk");
    expect(lines[1]).toStartWith("ERR_PLASMID_PLATFORM: A node of a cluster needs stores in shared memory");
    expect(lines[2]).toStartWith("ERR_PLASMID_PLATFORM: Pool.connect needs stores in shared memory");
    expect(lines[3]).toBe("0 false");
  });

  test("refuses a resize, and fails a getSync of a missing object immediately", async () => {
    const program = `${IN_PROCESS}
      using store = Store.open("alone", { capacity: "4MiB" });
      const message = call => { try { call(); } catch (error) { console.log(error.code + ": " + error.message); } };
      message(() => store.getSync("never"));
      message(() => store.resize("8MiB"));`;
    const { stdout, ...ended } = await runText(program);
    expect(ended).toEqual(well);
    const lines = stdout.trim().split("\n");
    expect(lines[0]).toStartWith(
      "ERR_PLASMID_TIMED_OUT: The object does not exist, and cannot be put while getSync blocks",
    );
    expect(lines[1]).toStartWith("ERR_PLASMID_CAPACITY: An in-process store cannot be resized");
  }, 10_000);

  test("warns in a Worker, which has stores of its own", async () => {
    const program = `${IN_PROCESS}
      const { isMainThread, Worker } = await import("node:worker_threads");
      using store = Store.open("threads", { capacity: "4MiB" });
      store.put(1, { name: "a", pin: true });
      console.log(isMainThread, store.contains("a"), [...store.objects()].length);
      if (isMainThread) await new Promise(resolve => new Worker(import.meta.path).on("exit", resolve));`;
    const { stderr, ...ended } = await runText(program);
    expect({ ...ended, stderr: "" }).toEqual({ ...well, stdout: "true true 1\nfalse true 1\n" });
    expect(stderr.match(/other threads cannot see those of this Worker/g)).toHaveLength(1);
  });

  test("has intact checksums after a write to an array that was read", async () => {
    const program = `${IN_PROCESS}
      const store = Store.open("summed", { capacity: "4MiB", checksum: true });
      for (const name of ["small", "written", "other"]) store.put(new Uint8Array(name === "small" ? 10 : 100_000), { name, pin: true });
      store.check({ payloads: true });
      store.peek("written")[5] = 1;
      try { store.check({ payloads: true }); } catch (error) { console.log(error.code, error.damaged.map(({ name }) => name)); }
      console.log(store.contains("written"), store.contains("other"));`;
    expect(await runText(program)).toEqual({ ...well, stdout: "true true\n" });
  });

  test("reuses the space of a store that was closed and destroyed", async () => {
    const program = `${IN_PROCESS}
      for (let i = 0; i < 40; i++) {
        const store = Store.open("again", { capacity: "512MiB", lifetime: "last-close" });
        if (store.peek("a") !== undefined) throw new Error("an old object");
        store.put(new Uint8Array(1 << 20).fill(i), { name: "a" });
        store.close();
      }
      console.log(Store.list().length);`;
    expect(await runText(program)).toEqual({ ...well, stdout: "0\n" });
  });

  test("reuses the space and the thread of a closed store even if its views are not yet collected", async () => {
    const program = `${IN_PROCESS}
      const use = (name, capacity) => {
        using store = Store.open(name, { capacity, lifetime: "last-close" });
        return store.peek(store.put(new Uint8Array(100_000).fill(1)))[99_999];
      };
      let sum = 0;
      for (let i = 0; i < 12; i++) sum += use("large-" + i, "256MiB");
      for (let i = 0; i < 300; i++) sum += use("small", "1MiB");
      console.log(sum);`;
    expect(await runText(program)).toEqual({ ...well, stdout: "312\n" });
  });

  test("can be used once it has opened, however little memory is left", async () => {
    // Searches for the largest capacity that fits beside three large stores.
    const program = `${IN_PROCESS}
      const open = (name, capacity) => Store.open(name, { capacity, maxObjects: 16, lifetime: "last-close" });
      const large = ["a", "b", "c"].map(name => open(name, "1GiB"));
      let fits = 0;
      for (let step = 2 ** 29; step >= 2 ** 16; step /= 2) {
        let store;
        try { store = open("rest", fits + step); } catch { continue; }
        fits += step;
        store.put(1)[Symbol.dispose]();
        store.close();
      }
      console.log(large.length, fits > 2 ** 29);`;
    expect(await runText(program)).toEqual({ ...well, stdout: "3 true\n" });
  });

  test("allocates memory on demand, because a large reservation would delay garbage collection", async () => {
    const program = `${IN_PROCESS}
      const { heapStats } = await import("bun:jsc");
      const stores = Array.from({ length: 20 }, (_, i) => Store.open("grows-" + i, { capacity: "16MiB" }));
      const views = stores.map((store, i) => store.peek(store.put(new Uint8Array(1 << 20).fill(i))));
      Bun.gc(true);
      console.log(heapStats().extraMemorySize < 2 ** 31, views.every((view, i) => view[9] === i));`;
    expect(await runText(program)).toEqual({ ...well, stdout: "true true\n" });
  });

  test("works if the engine would move an ordinary WebAssembly memory when it grows", async () => {
    // The engine reserves addresses for the first few memories only.
    const program = `const others = Array.from({ length: 12 }, () => new WebAssembly.Memory({ initial: 1 }));
      ${IN_PROCESS} ${USES}
      console.log(others.length);`;
    expect(await runText(program)).toEqual({ ...well, stdout: "false 10000 2 0 elsewhere\n12\n" });
  });

  test.each([
    ["undefined", "4194304,1048576"],
    ["1e6", "1000000,1000000,1000000"],
  ])(
    "is limited to 1 GiB, and opening more stores than fit in the process throws, with maxObjects %s",
    async (given, limits) => {
      const program = `${IN_PROCESS}
      const open = i => Store.open("large-" + i, { capacity: "64GiB", maxObjects: ${given} });
      console.log(open(0).stats().capacity === 2 ** 30, open(0).stats().capacity === 2 ** 30);
      const stores = [];
      try { for (let i = 0; i < 9; i++) stores.push(open(i)); } catch (error) { console.log(error.code, error.message); }
      console.log(stores.map(store => store.stats().maxObjects).join());`;
      const { stdout, ...ended } = await runText(program);
      expect(ended).toEqual(well);
      expect(stdout).toStartWith("true true\nERR_PLASMID_NO_SPACE The stores of this process share 4 GiB");
      expect(stdout).toContain("close and destroy other stores");
      expect(stdout).toEndWith(`\n${limits}\n`);
    },
  );

  test("wakes its waiters although the thread has a second core with the same descriptors, as in Jest", async () => {
    const program = `${IN_PROCESS}
      const stores = [Store.open("a", { capacity: "4MiB" })];
      for (const path of Object.keys(require.cache)) if (path.includes("/src/")) delete require.cache[path];
      delete globalThis[Symbol.for("plasmid.in-process.${CORE_VERSION}")];
      stores.push((await import("plasmid-store")).Store.open("a", { capacity: "4MiB" }));
      for (const [i, store] of stores.entries()) {
        setTimeout(() => store.put(i, { name: "later" }), 10);
        console.log(await store.get("later"));
      }`;
    expect(await runText(program, undefined, unbundled)).toEqual({ ...well, stdout: "0\n1\n" });
  });

  test("survives a reload of the package, as by bun --hot", async () => {
    const program = `${IN_PROCESS}
      const before = Store.open("reloaded", { capacity: "4MiB" });
      before.put("value", { name: "a" });
      for (const path of Object.keys(require.cache)) if (path.includes("/src/")) delete require.cache[path];
      const again = await import("plasmid-store");
      const after = again.Store.open("reloaded");
      const pending = after.get("b");
      before.put(1, { name: "b" });
      console.log(again.Store === Store, after.peek("a"), await pending);`;
    expect(await runText(program, undefined, unbundled)).toEqual({ ...well, stdout: "false value 1\n" });
  });
});
