// Being root is not enough: a container may forbid mounts, and a user namespace may have only one user.
import { execFileSync } from "node:child_process";
import { chownSync, mkdtempSync, rmSync } from "node:fs";
import { join } from "node:path";
import { testRoot } from "../../scripts/support/leftovers.ts";

function succeeds(probe: (directory: string) => void): boolean {
  if (process.geteuid?.() !== 0) return false;
  const directory = mkdtempSync(join(testRoot(), "plasmid-probe-"));
  try {
    probe(directory);
    return true;
  } catch {
    return false;
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Whether this process can mount a file system of this type. */
export function canMount(type: string): boolean {
  return succeeds(directory => {
    execFileSync("mount", ["-t", type, type, directory], { stdio: "ignore" });
    execFileSync("umount", [directory], { stdio: "ignore" });
  });
}

/** Whether this process can give a file to another user. */
export function canChown(): boolean {
  return succeeds(directory => chownSync(directory, 65534, 65534));
}
