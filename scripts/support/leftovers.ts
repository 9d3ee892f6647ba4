import { mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";

/**
 * The folder in shared memory below which tests make theirs. `verify` and `check` set it for their runs, so that they do not see the files of
 * other programs in /dev/shm.
 */
export function testRoot(): string {
  return process.env.PLASMID_TEST_ROOT ?? "/dev/shm";
}

/** A folder in shared memory for the stores of other processes. With `env` in their environment they use it by default. */
export class SharedFolder implements Disposable {
  readonly path: string;

  constructor(name: string) {
    this.path = join(testRoot(), name);
    mkdirSync(this.path, { mode: 0o700 });
  }

  get env(): Record<string, string> {
    return { PLASMID_DIRECTORY: join(this.path, "stores") };
  }

  /** Returns the files that are left. It waits a moment for them to go, because the last client of a store may still be removing it. */
  async left(): Promise<string[]> {
    const until = performance.now() + settleMs;
    let files = filesBelow(this.path);
    while (files.length > 0 && performance.now() < until) {
      await Bun.sleep(50);
      files = filesBelow(this.path);
    }
    return files;
  }

  [Symbol.dispose](): void {
    rmSync(this.path, { recursive: true, force: true });
  }
}

const settleMs = 2_000;

function filesBelow(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true })
    .filter(entry => !entry.isDirectory())
    .map(entry => join(entry.parentPath, entry.name));
}
