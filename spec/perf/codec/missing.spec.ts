import { expect, test } from "bun:test";
import { cpSync, mkdirSync, readdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { RunDirectories } from "../../../perf/run/run-directories.ts";
import { root } from "../../../scripts/paths.ts";
import { temporaryFolder } from "../../support/program.ts";

/** Copies the harness to a folder in which some packages are not installed. */
function without(directory: string, missing: readonly string[]): void {
  cpSync(join(root, "perf"), join(directory, "perf"), { recursive: true });
  for (const name of ["src", "csrc", "scripts", "examples", "build", "package.json"])
    symlinkSync(join(root, name), join(directory, name));
  mkdirSync(join(directory, "node_modules"));
  for (const name of readdirSync(join(root, "node_modules")).filter(name => !missing.includes(name)))
    symlinkSync(join(root, "node_modules", name), join(directory, "node_modules", name));
}

test("a peer that is not installed is reported as such, and the others are measured", async () => {
  using directories = new RunDirectories();
  using directory = temporaryFolder("missing");
  without(directory.path, ["lmdb", "msgpackr"]);
  const outputOf = async (...command: string[]) => {
    const child = Bun.spawn([process.execPath, ...command], {
      cwd: directory.path,
      env: {
        ...process.env,
        PLASMID_PERF_FOLDER: directories.memory,
        PLASMID_PERF_DISK_FOLDER: directories.disk,
        PLASMID_PERF_QUICK: "1",
      },
      stdio: ["ignore", "pipe", "inherit"],
    });
    const text = await child.stdout.text();
    expect(await child.exited).toBe(0);
    return text;
  };
  expect(JSON.parse(await outputOf("perf/codec/head-to-head.ts", "small-object", "plasmid", "msgpackr"))).toMatchObject(
    {
      peer: "not installed",
    },
  );
  expect(JSON.parse(await outputOf("perf/codec/head-to-head.ts", "small-object", "plasmid", "JSON"))).toMatchObject({
    peer: "right",
  });
  const lines = (await outputOf("perf/benches/peers.ts")).trim().split("\n");
  const peers = lines.map(line => JSON.parse(line).limit);
  expect(peers.map(({ what }) => what)).toContain("LMDB in /dev/shm: not installed");
  const ipc = peers.find(({ what }) => what === "Bun's IPC");
  expect(ipc.measured.median).toBeGreaterThan(0);
}, 180_000);
