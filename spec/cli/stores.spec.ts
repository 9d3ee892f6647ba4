import { expect, test } from "bun:test";
import { Cache } from "../../src/cache/index.ts";
import { Store } from "../../src/index.ts";
import { damageCount, damagePayload } from "../store/damage.ts";
import { cleanUpAfterEach, collected, directory, freshStore } from "../store/fresh.ts";
import { outputOf } from "../support/child-output.ts";
import { COMMAND } from "./plasmid.ts";

cleanUpAfterEach();

async function plasmid(...args: string[]): Promise<{ code: number | null; out: string; err: string }> {
  const child = Bun.spawn([...COMMAND, ...args, "--directory", directory], {
    stdout: "pipe",
    stderr: "pipe",
  });
  const { stdout: out, stderr: err } = await outputOf(child);
  return { code: await child.exited, out, err };
}

test("top shows how much each process holds, in one store or all", async () => {
  const store = freshStore();
  const held = store.put(new Uint8Array(100_000));
  store.put("pinned", { name: "pinned", pin: true });
  const one = await plasmid("top", store.name, "--json");
  expect([one.code, one.err]).toEqual([0, ""]);
  const { name, usage } = JSON.parse(one.out);
  expect(name).toBe(store.name);
  const row = (kind: string) => usage.find((row: { kind: string }) => row.kind === kind);
  // The garbage collector may not have freed the other ref yet.
  expect(row("handle").pid).toBe(process.pid);
  expect(row("handle").count).toBeGreaterThanOrEqual(1);
  expect(row("handle").bytes).toBeGreaterThanOrEqual(100_000);
  expect(row("pin")).toMatchObject({ pid: 0, count: 1 });
  const all = await plasmid("top");
  expect(all.code).toBe(0);
  expect(all.out).toContain(`${store.name}: `);
  expect(all.out).toMatch(new RegExp(`\\n +${process.pid}  ref +[12] +1\\d\\d\\.\\d KiB  \\d+ s\\n`));
  expect(store.contains(held)).toBe(true);
});

test("top sorts its rows, and --live updates them", async () => {
  const store = freshStore();
  store.put(new Uint8Array(50_000), { pin: true });
  const held = [store.put(1), store.put(2)];
  for (const [sort, key, sign] of [
    ["bytes", "bytes", -1],
    ["count", "count", -1],
    ["pid", "pid", 1],
  ] as const) {
    const { usage } = JSON.parse((await plasmid("top", store.name, "--json", "--sort", sort)).out);
    const values = usage.map((row: Record<string, number>) => row[key]);
    expect(values.length).toBeGreaterThan(1);
    expect(values).toEqual(values.toSorted((a: number, b: number) => sign * (a - b)));
  }
  expect((await plasmid("top", "--sort", "colour")).code).toBe(2);
  const args = ["top", store.name, "--live", "--every", "10ms", "--directory", directory];
  const live = Bun.spawn([...COMMAND, ...args], { stdout: "pipe" });
  let text = "";
  for await (const part of live.stdout.pipeThrough(new TextDecoderStream())) {
    text += part;
    if (text.split(`${store.name}: `).length > 3) break;
  }
  live.kill("SIGINT");
  expect(await live.exited).toBe(0);
  expect(held.every(ref => store.contains(ref))).toBe(true);
});

test("fsck reports damage and repairs it", async () => {
  const store = freshStore();
  store.put("kept", { name: "kept", pin: true });
  expect(await plasmid("fsck", store.name)).toEqual({
    code: 0,
    out: `${store.name}: clean; 1 object, 2 clients\n`,
    err: "",
  });
  // The superblock keeps a count of evictable objects. The test finds it by its value, which is unique after these puts.
  for (let i = 0; i < 77; i++) store.put(i, { name: `cache/${i}`, pin: false });
  await collected(() => store.stats().evictable === 77);
  expect(store.stats().evictable).toBe(77);
  damageCount(directory, store, 77);
  for (let i = 0; i < 2; i++) {
    const reported = await plasmid("fsck", store.name, "--check", "--json");
    expect(reported.code).toBe(1);
    expect(JSON.parse(reported.out)).toMatchObject({ clean: false, mended: false });
  }
  const found = await plasmid("fsck", store.name, "--json");
  expect(found.code).toBe(1);
  expect(JSON.parse(found.out)).toMatchObject({ clean: false, mended: true, objects: 78 });
  expect((await plasmid("fsck", store.name)).code).toBe(0);
  expect(store.peek("kept")).toBe("kept");
});

test("fsck names the objects whose bytes have changed, and quarantines them", async () => {
  const store = freshStore({ checksum: true });
  store.put("these bytes change", { name: "changed", pin: true });
  store.put("these do not", { name: "kept", pin: true });
  const clean = await plasmid("fsck", store.name);
  expect(clean).toMatchObject({
    code: 0,
    out: `${store.name}: clean; 2 objects, 2 clients, the bytes of 2 verified\n`,
  });
  damagePayload(directory, store, "these bytes change");

  const reported = await plasmid("fsck", store.name, "--check");
  expect(reported.code).toBe(1);
  expect(reported.out).toContain(`${store.name}: 1 damaged; 2 objects`);
  expect(reported.out).toMatch(/^ {2}"changed" \(.*\): its bytes changed in memory\. Run fsck without --check/m);
  expect(store.contains("changed")).toBe(true);

  const found = await plasmid("fsck", store.name, "--json");
  expect(found.code).toBe(1);
  const { clean: isClean, payloads } = JSON.parse(found.out);
  expect([isClean, payloads.verified, payloads.damaged.length]).toEqual([false, 1, 1]);
  expect(payloads.damaged[0]).toMatchObject({ name: "changed", recovered: false });
  expect([store.contains("changed"), store.peek("kept")]).toEqual([false, "these do not"]);
  expect((await plasmid("fsck", store.name)).code).toBe(0);
});

test("fsck and top report a missing store, a missing name and a wrong option", async () => {
  const none = await plasmid("fsck", "nothing-here");
  expect([none.code, none.out]).toEqual([1, ""]);
  expect(none.err).toContain("nothing-here");
  expect((await plasmid("fsck")).code).toBe(2);
  expect((await plasmid("top", "--wrong")).code).toBe(2);
  expect((await plasmid("top", "--help")).out).toContain("plasmid top");
  expect(Store.list({ directory })).not.toContain("nothing-here");
});

test("top --cache shows the hits and misses of each process", async () => {
  using cache = Cache.open<number>("pages", { capacity: "4MiB", directory });
  cache.set("a", 1);
  cache.get("a");
  cache.get("b");
  const { code, out, err } = await plasmid("top", "--cache");
  expect([code, err]).toEqual([0, ""]);
  expect(out).toMatch(
    /^pages: \d+\.\d KiB of 4\.0 MiB, 0 values evicted\n {2}process +hits +misses +stale +runs +waits +errors\n {2}total +1 +1 +0 +0 +0 +0\n/,
  );
  expect(out).toMatch(new RegExp(`\n {2}${process.pid} +1 +1 +0 +0 +0 +0\n$`));
  const figures = { hits: 1, misses: 1, stale: 0, runs: 0, waits: 0, errors: 0 };
  for (const name of ["pages", "cache/pages"]) {
    const one = JSON.parse((await plasmid("top", name, "--cache", "--json")).out);
    expect(one).toMatchObject({ name: "pages", total: figures, processes: { [process.pid]: figures } });
  }
  expect((await plasmid("top", "missing", "--cache")).code).toBe(1);
});

test("resize raises the capacity of a store that is in use", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const grown = await plasmid("resize", store.name, "4MiB", "--json");
  expect([grown.code, grown.err]).toEqual([0, ""]);
  expect(JSON.parse(grown.out)).toMatchObject({ name: store.name, capacity: 4 * 2 ** 20 });
  expect(store.stats().capacity).toBe(4 * 2 ** 20);
  expect((await plasmid("top", store.name)).out).toContain("of 4.0 MiB");
  const refused = await plasmid("resize", store.name, "2MiB");
  expect([refused.code, refused.out]).toEqual([1, ""]);
  expect(refused.err).toContain("cannot shrink");
});
