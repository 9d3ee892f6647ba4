import { describe, expect, test } from "bun:test";
import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, truncateSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { InvalidArgumentError, Store } from "../../../src/index.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";
import { canMount } from "../privileges.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

/** A process that replaces an object of 24 MiB until it fails, and then reports the error's code. */
function writer(store: Store, copyThreads: number) {
  return startProcess(
    async ({ plasmid, say, hear }, name: string, folder: string, threads: number) => {
      const there = plasmid.Store.open(name, { directory: folder, copyThreads: threads });
      const rows = new Uint32Array(6 * 2 ** 20);
      say("open");
      await hear();
      try {
        for (let version = 1; ; version++) {
          there.put(rows.fill(version), { name: "rows", replace: true, pin: "name" })[Symbol.dispose]();
          if (version === 2) say("writing");
        }
      } catch (error) {
        say((error as { code: string }).code);
      }
    },
    store.name,
    directory,
    copyThreads,
  );
}

function helpersOf(pid: number): number {
  const names = readdirSync(`/proc/${pid}/task`).map(thread => {
    try {
      return readFileSync(`/proc/${pid}/task/${thread}/comm`, "utf8");
    } catch {
      return "a thread that has exited";
    }
  });
  return names.filter(name => name === "plasmid-copy\n").length;
}

test.each([1, 2])("with copyThreads: %d, helper threads start only when a copy needs them", async threads => {
  const child = writer(freshStore({ capacity: "64MiB" }), threads);
  await child.line();
  expect(helpersOf(child.pid)).toBe(0);
  child.send("start");
  await child.line();
  await until(() => helpersOf(child.pid) === Math.min(threads, availableParallelism()) - 1);
});

test.each([0, 65, 1.5])("copyThreads: %d is refused", copyThreads => {
  expect(() => freshStore({ copyThreads })).toThrow(InvalidArgumentError);
});

test("a process that is killed during a copy leaves only whole versions", async () => {
  const store = freshStore({ capacity: "96MiB" });
  for (let round = 0; round < 3; round++) {
    const child = writer(store, 4);
    await child.line();
    child.send("start");
    await child.line();
    await Bun.sleep(Math.random() * 20);
    await child.kill();
    using lease = store.lease<Uint32Array>("rows");
    const rows = lease.value;
    expect(Buffer.compare(Buffer.from(rows.buffer), Buffer.from(rows.slice().fill(rows[0]!).buffer))).toBe(0);
    store.check();
  }
});

test("a file that is truncated during a copy causes an error, not a crash", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const child = writer(store, 4);
  await child.line();
  child.send("start");
  await child.line();
  await Bun.sleep(Math.random() * 20);
  truncateSync(join(directory, `${encodeURIComponent(store.name)}.plasmid`), 0);
  expect(await child.line()).toMatch(/^ERR_PLASMID_/);
});

const HUGE_PAGE_POLICY = "/sys/kernel/mm/transparent_hugepage/shmem_enabled";
const hasHugePages = existsSync(HUGE_PAGE_POLICY) && !readFileSync(HUGE_PAGE_POLICY, "utf8").includes("[deny]");

describe.if(hasHugePages && canMount("tmpfs"))("a large object uses huge pages", () => {
  const counter = (name: string) =>
    Number(new RegExp(`^${name} (\\d+)`, "m").exec(readFileSync("/proc/vmstat", "utf8"))![1]);

  test.each(["advise", "within_size"])("on a mount with huge=%s", huge => {
    const mount = join(directory, "huge");
    mkdirSync(mount, { recursive: true });
    execFileSync("mount", ["-t", "tmpfs", "-o", `size=256m,mode=0700,huge=${huge}`, "tmpfs", mount]);
    try {
      using store = Store.open("huge", { directory: mount, capacity: "64MiB" });
      const rows = new Uint8Array(32 * MIB).fill(7);
      const [allocated, refused] = [counter("thp_file_alloc"), counter("thp_file_fallback")];
      using lease = store.lease(store.put(rows));
      expect(Buffer.compare(lease.value, rows)).toBe(0);
      // The kernel refuses huge pages when its memory is fragmented.
      if (counter("thp_file_fallback") === refused)
        expect(counter("thp_file_alloc") - allocated).toBeGreaterThanOrEqual(15);
    } finally {
      execFileSync("umount", ["--lazy", mount]);
      rmSync(mount, { recursive: true });
    }
  });
});
