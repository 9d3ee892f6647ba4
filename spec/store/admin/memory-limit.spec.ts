import { expect, test } from "bun:test";
import { join } from "node:path";
import { availableMemoryGauge, memoryLimit } from "../../../src/base/system/memory.ts";
import { defaultCapacity } from "../../../src/store/admin/directory.ts";
import { fakeSystem, HIGH_LIMITS } from "../../support/fake-system.ts";
import { startProcess } from "../process.ts";

const MIB = 2 ** 20;

/** Returns the memory limit of a system with these files. */
function limitOf(files: Record<string, string>, measure = memoryLimit): number {
  using system = fakeSystem(files);
  return measure(system.path);
}

test("with cgroup v2, the smallest limit of a group and its parents applies, and `max` means no limit", () => {
  const proc = { "proc/self/cgroup": "0::/pod/app\n", "proc/meminfo": "MemTotal:        8388608 kB\n" };
  const group = "sys/fs/cgroup";
  expect(limitOf(proc)).toBe(8192 * MIB);
  expect(limitOf({ ...proc, [`${group}/pod/app/memory.max`]: "max\n" })).toBe(8192 * MIB);
  expect(
    limitOf({
      ...proc,
      [`${group}/pod/app/memory.max`]: `${512 * MIB}\n`,
      [`${group}/pod/memory.max`]: `${200 * MIB}\n`,
      [`${group}/memory.max`]: "max\n",
    }),
  ).toBe(200 * MIB);
  // A container sees its own group at the root.
  const inside = { ...proc, "proc/self/cgroup": "0::/\n", [`${group}/memory.max`]: `${200 * MIB}\n` };
  expect(limitOf(inside)).toBe(200 * MIB);
});

test("with cgroup v2, memory.high is a limit too", () => {
  const limits = HIGH_LIMITS.map(files => limitOf(files));
  expect(limits).toEqual([20 * MIB, 20 * MIB, 20 * MIB, 20 * MIB]);
});

test("with cgroup v1, alone or beside v2, the smallest limit of a group and its parents applies", () => {
  const groups = "9:name=systemd:/x\n4:cpu,memory:/docker/abc\n0::/\n";
  const unlimited = "9223372036854771712\n";
  const root = "sys/fs/cgroup/memory";
  expect(limitOf({ "proc/self/cgroup": groups })).toBe(Number.POSITIVE_INFINITY);
  expect(
    limitOf({
      "proc/self/cgroup": groups,
      [`${root}/docker/abc/memory.limit_in_bytes`]: unlimited,
      [`${root}/docker/memory.limit_in_bytes`]: `${300 * MIB}\n`,
    }),
  ).toBe(300 * MIB);
  // /proc names the path outside of the container.
  expect(limitOf({ "proc/self/cgroup": groups, [`${root}/memory.limit_in_bytes`]: `${200 * MIB}\n` })).toBe(200 * MIB);
});

test("the default capacity is at most half of the memory limit", () => {
  expect(defaultCapacity("/dev/shm", 200 * MIB)).toBe(100 * MIB);
  expect(defaultCapacity("/dev/shm", MIB)).toBe(MIB);
  expect(defaultCapacity("/dev/shm", Number.POSITIVE_INFINITY)).toBeLessThanOrEqual(1024 * MIB);
});

test("a capacity beyond the memory limit causes one warning, which names both sizes", async () => {
  const child = startProcess(
    async ({ say }, module) => {
      const { warnIfBeyondMemory } = await import(module);
      const warnings: string[] = [];
      process.on("warning", warning => warnings.push(warning.message));
      warnIfBeyondMemory("fits", 200 * 2 ** 20, 200 * 2 ** 20);
      for (const name of ["large", "larger"]) warnIfBeyondMemory(name, 2 ** 30, 200 * 2 ** 20);
      await new Promise(done => setTimeout(done, 10));
      say(warnings);
    },
    join(import.meta.dir, "..", "..", "..", "src", "store", "admin", "directory.ts"),
  );
  const warnings = await child.json<string[]>();
  expect(warnings.length).toBe(1);
  expect(warnings[0]).toContain('"large" can grow to 1.0 GiB');
  expect(warnings[0]).toContain("200.0 MiB");
});

test("the available memory is the least that the machine or a cgroup has left, without the page cache", () => {
  const available = (files: Record<string, string>) => limitOf(files, system => availableMemoryGauge(system)());
  const machine = {
    "proc/meminfo": "MemTotal: 9000 kB\nMemAvailable: 1000 kB\nSwapFree: 24 kB\n",
    "proc/self/cgroup": "4:memory:/app\n0::/app\n",
  };
  const v2 = {
    "sys/fs/cgroup/memory.max": "1000\n",
    "sys/fs/cgroup/memory.stat": "anon 100\nfile 900\nshmem 200\nanon_thp 50\nactive_anon 300\n",
  };
  const v1 = {
    "sys/fs/cgroup/memory/app/memory.limit_in_bytes": "1000\n",
    "sys/fs/cgroup/memory/app/memory.stat": "rss 1\nshmem 1\ntotal_cache 900\ntotal_rss 100\ntotal_shmem 300\n",
  };
  expect([{}, machine, { ...machine, ...v2 }, { ...machine, ...v1 }].map(available)).toEqual([Infinity, MIB, 700, 600]);
  expect(available({ ...machine, ...v2, "sys/fs/cgroup/memory.high": "800\n" })).toBe(500);
});
