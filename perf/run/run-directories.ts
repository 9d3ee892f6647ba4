import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { exitWithoutSharedMemory, testRoot } from "../../scripts/support/leftovers.ts";

const MEMORY = testRoot();
const PREFIX = "plasmid-perf-";
const OURS = new RegExp(`^${PREFIX}(\\d+)$`);

/**
 * A run's temporary directories. They are removed even if a benchmark is killed or this process gets a catchable
 * signal.
 */
export class RunDirectories implements Disposable {
  /** For stores, on a memory file system. */
  readonly memory = join(MEMORY, `${PREFIX}${process.pid}`);
  /** For files on disk. A benchmark that needs it creates it. */
  readonly disk: string;

  constructor() {
    exitWithoutSharedMemory();
    const disk = process.env.PLASMID_PERF_DISK ?? tmpdir();
    this.disk = join(disk, `${PREFIX}${process.pid}`);
    for (const parent of [MEMORY, disk]) sweep(parent);
    mkdirSync(this.memory, { mode: 0o700 });
  }

  [Symbol.dispose](): void {
    for (const directory of [this.memory, this.disk]) rmSync(directory, { recursive: true, force: true });
  }
}

/** Removes directories left behind by killed runs. */
function sweep(parent: string): void {
  for (const name of readdirSync(parent)) {
    const [, pid] = OURS.exec(name) ?? [];
    if (pid !== undefined && !existsSync(`/proc/${pid}`)) rmSync(join(parent, name), { recursive: true, force: true });
  }
}
