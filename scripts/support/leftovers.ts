import { accessSync, constants, existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { join } from "node:path";

/**
 * The shared-memory directory in which tests create their own directories. `verify` and `check` set it per run, so that
 * their leak check ignores other applications' files in /dev/shm.
 */
export function testRoot(): string {
  return process.env.PLASMID_TEST_ROOT ?? "/dev/shm";
}

/** Exits with advice if this system cannot run the tests and benchmarks. */
export function exitWithoutSharedMemory(): void {
  const obstacle = sharedMemoryObstacle();
  if (obstacle === undefined) return;
  console.error(obstacle);
  process.exit(1);
}

function sharedMemoryObstacle(): string | undefined {
  if (process.platform !== "linux")
    return `This command needs Linux, because processes cannot share a store on ${process.platform}. Run it in a Linux container, a virtual machine or WSL 2, with npm, CMake and a C compiler. \`bun run demo\` needs no shared memory.`;
  try {
    accessSync(testRoot(), constants.W_OK);
    return undefined;
  } catch {
    return `This command needs shared memory, but cannot write to ${testRoot()}. Set PLASMID_TEST_ROOT to a directory on a tmpfs.`;
  }
}

/** A temporary shared-memory directory. Child processes that get `env` create their stores in it. */
export class SharedDirectory implements Disposable {
  readonly path: string;

  constructor(name: string) {
    this.path = join(testRoot(), name);
    mkdirSync(this.path, { mode: 0o700 });
  }

  get env(): Record<string, string> {
    return { PLASMID_DIRECTORY: join(this.path, "stores") };
  }

  /**
   * Returns the leftover files. Waits briefly for them to disappear, since a store's last client may still be cleaning
   * up.
   */
  async left(): Promise<string[]> {
    const deadline = performance.now() + SETTLE_MS;
    let files = filesBelow(this.path);
    while (files.length > 0 && performance.now() < deadline) {
      await Bun.sleep(50);
      files = filesBelow(this.path);
    }
    return files;
  }

  [Symbol.dispose](): void {
    // Bun stops without an error if a file vanishes meanwhile, as when an orphaned worker removes its own.
    for (let i = 0; i < MAX_REMOVALS && existsSync(this.path); i++) rmSync(this.path, { recursive: true, force: true });
  }
}

const SETTLE_MS = 2_000;
const MAX_REMOVALS = 10_000;

function filesBelow(directory: string): string[] {
  return readdirSync(directory, { recursive: true, withFileTypes: true })
    .filter(entry => !entry.isDirectory())
    .map(entry => join(entry.parentPath, entry.name));
}
