// What must hold on real huge pages. spec/csrc/segment/pages/huge_pages_are_optional.c has the systems that lack them.
import { expect, test } from "bun:test";
import { execFileSync } from "node:child_process";
import { mkdirSync, readFileSync, rmSync, statSync } from "node:fs";
import { join } from "node:path";
import { Store } from "../../../src/index.ts";
import { until } from "../../support/until.ts";
import { cleanUpAfterEach, directory, freshStore } from "../fresh.ts";
import { canMount } from "../privileges.ts";
import { startProcess } from "../process.ts";

cleanUpAfterEach();

const MIB = 2 ** 20;

const pathOf = (store: Store) => join(directory, `${encodeURIComponent(store.name)}.plasmid`);
const isFilled = (bytes: Uint8Array, value: number) => Buffer.alloc(bytes.length, value).equals(bytes);

/** Returns the KiB of a store that a process maps as huge pages. */
function hugeKiB(pid: number, store: Store): number {
  const mappings = readFileSync(`/proc/${pid}/smaps`, "utf8").split(/^(?=[0-9a-f]+-)/m);
  const own = mappings.filter(mapping => mapping.split(/\s+/)[4] === String(statSync(pathOf(store)).ino));
  return own.reduce((sum, mapping) => sum + Number(/ShmemPmdMapped:\s+(\d+)/.exec(mapping)?.[1] ?? 0), 0);
}

test("a reader maps the writer's huge pages whole, and its writes stay private", async () => {
  const store = freshStore({ capacity: "64MiB" });
  store.put(new Uint8Array(24 * MIB).fill(7), { name: "rows", pin: true });
  const written = hugeKiB(process.pid, store);
  const child = startProcess(
    async ({ plasmid, say, hear }, name: string, folder: string) => {
      const rows = plasmid.Store.open(name, { directory: folder }).peek<Uint8Array>("rows")!;
      say(String(Buffer.from(rows.buffer).includes(0)));
      await hear();
      process.removeAllListeners("warning");
      say(String(rows.fill(9, 3_000_000, 9_000_000)[5_000_000]));
    },
    store.name,
    directory,
  );
  expect(await child.line()).toBe("false");
  // The writer's last page may lie beyond the object.
  expect(hugeKiB(child.pid, store)).toBeGreaterThanOrEqual(written - 2048);
  child.send("write");
  expect(await child.line()).toBe("9");
  expect(isFilled(store.peek<Uint8Array>("rows")!, 7)).toBe(true);
});

test("free parts of huge pages return to the system, and their neighbours stay whole", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const refs = Array.from({ length: 48 }, (_, i) => store.put(new Uint8Array(MIB).fill(i)));
  for (const ref of refs.filter((_, i) => i % 2 === 0)) store.free(ref);
  // Each gap of 1 MiB contains at least three whole chunks of 256 KiB.
  await until(() => store.trim() >= 0 && statSync(pathOf(store)).blocks * 512 < 33 * MIB);
  for (let i = 0; i < refs.length; i += 2) refs[i] = store.put(new Uint8Array(MIB).fill(i));
  expect(refs.every((ref, i) => isFilled(store.peek(ref)!, i))).toBe(true);
  store.check();
});

test.if(canMount("tmpfs"))("a file system that fills up causes an error", () => {
  const mount = join(directory, "small");
  mkdirSync(mount, { recursive: true });
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=160m,mode=0700", "tmpfs", mount]);
  try {
    using store = Store.open("huge", { directory: mount, capacity: "128MiB" });
    execFileSync("fallocate", ["--length", "65MiB", join(mount, "other")]);
    const refs: ReturnType<typeof store.put<Uint8Array>>[] = [];
    expect(() => {
      for (;;) refs.push(store.put(new Uint8Array(MIB).fill(refs.length)));
    }).toThrow(expect.objectContaining({ code: "ERR_PLASMID_NO_SPACE" }));
    expect(refs.length).toBeGreaterThan(88);
    expect(refs.every((ref, i) => isFilled(store.peek(ref)!, i))).toBe(true);
  } finally {
    execFileSync("umount", ["--lazy", mount]);
    rmSync(mount, { recursive: true });
  }
});
