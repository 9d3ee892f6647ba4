import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

/** A native package that works on the bytes of an array on another thread, `delayMs` after it was called. */
export interface SlowAddon {
  /** Reads them: how many are not `value`. */
  read(array: Uint8Array, value: number, delayMs: number): Promise<number>;
  /** Writes them, then as `read`. */
  write(array: Uint8Array, value: number, delayMs: number): Promise<number>;
  /** Takes their address. The result, which must be called once, copies what is there by then. */
  hold(array: Uint8Array): () => Uint8Array;
}

/** Writes slow.node into a directory, and returns its path. */
export function compileSlowAddon(folder: string): string {
  const library = join(folder, "slow.node");
  const source = join(import.meta.dir, "slow-addon.c");
  const compiler = process.env.CC ?? "cc";
  const { exitCode, stderr } = Bun.spawnSync([compiler, "-shared", "-fPIC", "-O2", "-o", library, source]);
  if (exitCode !== 0) throw new Error(`${compiler} failed: ${stderr}`);
  return library;
}

/** Compiles and loads the addon. */
export function slowAddon(): SlowAddon {
  const folder = mkdtempSync(join(tmpdir(), "plasmid-addon-"));
  try {
    return require(compileSlowAddon(folder)) as SlowAddon;
  } finally {
    rmSync(folder, { recursive: true });
  }
}
