import { afterAll, describe, expect, test } from "bun:test";
import {
  chmodSync,
  chownSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { testRoot } from "../../../scripts/support/leftovers.ts";
import { BadSegmentError, Store } from "../../../src/index.ts";
import { canChown, canMount } from "../privileges.ts";

const base = mkdtempSync(join(testRoot(), "plasmid-folders-"));
const uid = process.geteuid!();
const options = { capacity: "1MiB", lifetime: "last-close" } as const;

afterAll(() => {
  // Views keep a mount busy until they are collected.
  Bun.spawnSync(["sh", "-c", `umount -l ${base}/* 2>/dev/null`]);
  rmSync(base, { recursive: true, force: true });
});

function folder(name: string, mode: number): string {
  const path = join(base, name);
  mkdirSync(path, { recursive: true });
  chmodSync(path, mode);
  return path;
}

/** Runs a program that opens a store in the folder. Its shell runs `before`, and the program begins with `first`. */
function openIn(directory: string, before: string, first = ""): string {
  const code = `
    ${first}
    const { Store } = await import(${JSON.stringify(join(root, "src/index.ts"))});
    try {
      using store = Store.open("x", { directory: ${JSON.stringify(directory)}, capacity: "1MiB" });
      console.log(store.peek(store.put("works")), Store.list({ directory: ${JSON.stringify(directory)} }).length);
    } catch (error) { console.log(error.code, error.message); }`;
  const script = `${before}; exec "$@"`;
  const { stdout } = Bun.spawnSync(["sh", "-c", script, "sh", process.execPath, "-e", code]);
  return stdout.toString().trim();
}

function mount(path: string, type: string, mode: number): void {
  expect(Bun.spawnSync(["mount", "-t", type, type, path]).exitCode).toBe(0);
  chmodSync(path, mode);
}

test("missing parent directories are created, and only this user can access them", () => {
  const directory = join(base, "made", "for", "stores");
  const spill = join(base, "made", "for-all", "spill");
  expect(openIn(directory, "umask 0177")).toBe("works 1");
  expect([statSync(join(base, "made")).mode & 0o777, statSync(join(directory, "..")).mode & 0o777]).toEqual([
    0o700, 0o700,
  ]);
  using store = Store.open("y", { ...options, directory, spill });
  expect(store.stats()).toMatchObject({ spillDirectories: 1 });
  expect(statSync(spill).isDirectory()).toBe(true);
  const missing = join(base, "nowhere", "stores");
  expect(() => Store.open("z", { directory: missing, mustExist: true })).toThrow(
    "does not exist, and neither does its directory",
  );
  expect(readdirSync(base)).not.toContain("nowhere");
});

test("the error names a directory that cannot be created", () => {
  const directory = join(base, "file", "stores");
  writeFileSync(join(base, "file"), "");
  expect(() => Store.open("x", { ...options, directory })).toThrow(directory);
});

test("a directory that is a symbolic link is refused, and the error reports the link", () => {
  const directory = join(base, "link");
  symlinkSync(folder("linked", 0o700), directory);
  expect(() => Store.open("x", { ...options, directory })).toThrow("is a symbolic link");
});

describe.if(canMount("tmpfs"))("a store works in a mounted volume", () => {
  for (const [type, mode] of [
    ["tmpfs", 0o777],
    ["tmpfs", 0o1777],
    ["tmpfs", 0o2775],
    ["ramfs", 0o777],
    ["ramfs", 0o700],
  ] as const) {
    test.if(canMount(type))(`of type ${type} with mode ${mode.toString(8)}`, () => {
      const directory = folder(`${type}-${mode.toString(8)}`, 0o700);
      mount(directory, type, mode);
      const store = Store.open("x", { ...options, lifetime: "explicit", capacity: "8MiB", directory });
      const ref = store.put(new Uint8Array(3_000_000).fill(7));
      expect(store.peek(ref)![2_999_999]).toBe(7);
      store.trim();
      store.check();
      const inside = mode === 0o700 ? directory : join(directory, `plasmid-${uid}`);
      expect(statSync(inside).mode & 0o777).toBe(0o700);
      expect(readdirSync(inside)).toEqual(["x.plasmid"]);
      expect(Store.list({ directory })).toEqual(["x"]);
      store.close();
      Store.destroy("x", { directory });
      expect(Store.list({ directory })).toEqual([]);
    });
  }

  test("that is a bind mount of a directory in the same file system", () => {
    const source = folder("bind-source", 0o777);
    const directory = folder("bind target", 0o700);
    expect(Bun.spawnSync(["mount", "--bind", source, directory]).exitCode).toBe(0);
    using _ = Store.open("x", { ...options, directory });
    expect(readdirSync(source)).toEqual([`plasmid-${uid}`]);
  });
});

test("a store can be opened again whatever umask it was created with", () => {
  for (const umask of ["0177", "0777", "0000", "0277"]) {
    const directory = join(base, `umask-${umask}`);
    expect(openIn(directory, `umask ${umask}`)).toBe("works 1");
    expect(statSync(directory).mode & 0o777).toBe(0o700);
    expect(statSync(join(directory, "x.plasmid")).mode & 0o777).toBe(0o600);
    expect(openIn(directory, "umask 022")).toBe("works 1");
  }
  // An older version could leave a folder with this mode.
  expect(openIn(folder("left", 0o600), "umask 022")).toBe("works 1");
});

test("a store opens even if the system refuses statfs", () => {
  const refuse = 'const fs = require("node:fs"); fs.statfsSync = () => { throw new Error("refused"); };';
  const check = 'if ((await import("node:fs")).statfsSync.length !== 0) throw new Error("not refused");';
  expect(openIn(join(base, "sandbox"), "true", refuse + check)).toBe("works 1");
});

test("a directory that other users can read is locked with a file that only this user can access", () => {
  const directory = folder("readable", 0o755);
  const spill = folder("readable-spill", 0o700);
  using _ = Store.open("x", { ...options, directory, spill });
  expect(readdirSync(directory).sort()).toEqual([".lock", "x.plasmid"]);
  expect(statSync(join(directory, ".lock")).mode & 0o777).toBe(0o600);
  expect(Store.list({ directory })).toEqual(["x"]);
});

test.if(canChown())("the error for another user's directory names the user and the `directory` option", () => {
  const directory = folder("theirs", 0o700);
  chownSync(directory, 65534, 65534);
  expect(() => Store.open("x", { ...options, directory })).toThrow(BadSegmentError);
  expect(() => Store.open("x", { ...options, directory })).toThrow(/belongs to user 65534 .*`directory`/);
  expect(() => Store.open("x", { ...options, directory })).toThrow(/^(?!.*remove).*run as its owner/);
});
