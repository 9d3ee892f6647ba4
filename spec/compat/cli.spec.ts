import { afterAll, expect, test } from "bun:test";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { encode } from "../../src/codec/index.ts";
import { Store } from "../../src/index.ts";
import { temporaryFolder } from "../support/program.ts";

// The commands, flags, exit codes and JSON keys that scripts written for the first release rely on.

const shared = new SharedDirectory(`plasmid-compat-cli-${process.pid}`);
afterAll(() => shared[Symbol.dispose]());

function plasmid(...args: string[]): { code: number; out: string; err: string } {
  const { exitCode, stdout, stderr } = Bun.spawnSync([process.execPath, join(root, "src/cli/main.ts"), ...args], {
    env: { ...process.env, ...shared.env },
  });
  return { code: exitCode, out: stdout.toString(), err: stderr.toString() };
}

const keysOf = (json: string) => Object.keys(JSON.parse(json));

test("help and version succeed, and an unknown command or flag causes exit code 2", () => {
  for (const args of [["--help"], ["fsck", "-h"], ["-h"], ["top", "--help"], ["inspect", "--help"]]) {
    expect(plasmid(...args)).toMatchObject({ code: 0, err: "" });
  }
  expect(plasmid("--version").out).toMatch(/^\d+\.\d+\.\d+\n$/);
  expect(plasmid().code).toBe(2);
  expect(plasmid("nothing").code).toBe(2);
  expect(plasmid("top", "--no-such-flag").code).toBe(2);
});

test("top and fsck keep their flags, exit codes and JSON keys", () => {
  const directory = join(shared.path, "others");
  const store = Store.open("watched", { capacity: "1MiB", directory });
  store.put(1, { pin: true });
  const [top, fsck] = [
    plasmid("top", "watched", "--directory", directory, "--json"),
    plasmid("fsck", "watched", "--directory", directory, "--json"),
  ];
  expect(keysOf(top.out)).toEqual(
    expect.arrayContaining(["name", "used", "capacity", "objects", "clients", "diskBytes", "usage"]),
  );
  const [row] = JSON.parse(top.out).usage;
  expect(Object.keys(row)).toEqual(expect.arrayContaining(["pid", "kind", "count", "bytes", "oldestMs"]));
  expect(keysOf(fsck.out)).toEqual(
    expect.arrayContaining(["name", "clean", "fault", "mended", "objects", "clients", "quarantinedTotal"]),
  );
  expect(JSON.parse(fsck.out)).toMatchObject({ clean: true, fault: null, mended: false });
  expect([top.code, fsck.code, plasmid("top", "--directory", directory).code]).toEqual([0, 0, 0]);
  expect([plasmid("fsck", "missing").code, plasmid("fsck").code]).toEqual([1, 2]);
  store.close();
  Store.destroy("watched", { directory });
});

test("inspect keeps its flags and exit codes", () => {
  using folder = temporaryFolder("inspect");
  const file = join(folder.path, "value.bin");
  writeFileSync(file, encode({ a: [1, 2, 3] }));
  const { code, out } = plasmid("inspect", file, "--depth", "2", "--items", "2", "--lines", "10");
  expect(code).toBe(0);
  expect(out).toContain("value.bin: ");
  writeFileSync(file, Uint8Array.of(0x92, 1));
  expect(plasmid("inspect", file).code).toBe(1);
});
