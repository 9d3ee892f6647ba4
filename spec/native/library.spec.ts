import { expect, test } from "bun:test";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PlatformError } from "../../src/index.ts";
import { libraryPaths } from "../../src/native/library.ts";
import { packagedName, targetName } from "../../src/native/platform.ts";

const ROOT = join(import.meta.dir, "..", "..");

test("the target names the C library that this process has loaded", () => {
  const { header } = process.report.getReport() as { header: { glibcVersionRuntime?: string } };
  expect(targetName()).toBe(`linux-${process.arch}-${header.glibcVersionRuntime ? "glibc" : "musl"}`);
});

test("the library comes from PLASMID_LIBRARY, else from the checkout, else from the package", () => {
  const root = mkdtempSync(join(tmpdir(), "plasmid-library-"));
  try {
    expect(() => libraryPaths({}, root)).toThrow(PlatformError);
    expect(() => libraryPaths({}, root)).toThrow("npm run build");
    const place = (...path: string[]) => {
      const file = join(root, ...path, "libplasmid.so");
      mkdirSync(join(file, ".."), { recursive: true });
      writeFileSync(file, "");
      return file;
    };
    const compiled = place("prebuilds", targetName());
    expect([...libraryPaths({}, root)]).toEqual([compiled]);
    const prebuilt = place("prebuilds", packagedName());
    expect([...libraryPaths({}, root)]).toEqual([prebuilt]);
    const checkout = place("build", "release");
    expect([...libraryPaths({}, root)]).toEqual([checkout]);
    expect([...libraryPaths({ PLASMID_LIBRARY: prebuilt }, root)]).toEqual([prebuilt]);
    expect(() => libraryPaths({ PLASMID_LIBRARY: "/nowhere.so" }, root)).toThrow("/nowhere.so");
  } finally {
    rmSync(root, { recursive: true });
  }
});

test("an invalid library causes a PlatformError, and a disabled JIT is reported", async () => {
  const file = join(tmpdir(), `plasmid-no-library-${process.pid}.so`);
  writeFileSync(file, "not a library");
  try {
    const code = `
      const { Store, PlatformError } = await import(${JSON.stringify(join(ROOT, "src", "index.ts"))});
      try { Store.open("x"); } catch (error) { console.log(error instanceof PlatformError, error.code, error.message); }`;
    const env = { ...process.env, PLASMID_LIBRARY: file };
    const run = (more: object) =>
      Bun.spawnSync([process.execPath, "-e", code], { env: { ...env, ...more } }).stdout.toString();
    expect(run({})).toStartWith("true ERR_PLASMID_PLATFORM");
    expect(run({})).toContain("Build it for this host");
    expect(run({ BUN_JSC_useJIT: "0", PLASMID_LIBRARY: process.env.PLASMID_LIBRARY ?? "" })).toContain(
      "Do not disable the JIT",
    );
  } finally {
    if (existsSync(file)) rmSync(file);
  }
});
