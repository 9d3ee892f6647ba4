import { existsSync, mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { forgetBirth, prolongPeerPins, recordOwnInode } from "../support/file-identity.ts";

/** The state of a recorded store just before its process exited. */
export interface Facts {
  /** Exported refs by the names of their objects. */
  readonly refs: Record<string, string>;
  readonly freed: string;
}

/** The state of the store `app`. */
export interface AppFacts {
  /** The exported ref of the object `a`. */
  readonly ref: string;
  /** Refs that were only written as JSON. Their objects nearly fill the store. Since 0.9, JSON pins nothing. */
  readonly logged?: string[];
  /** The time of the limiter's uses, which counts from boot. */
  readonly uptimeMs: number;
}

interface ReleaseOptions {
  readonly commit: string;
  readonly layout: number;
  readonly messageFormat: number;
  readonly sharing?: number;
  /** The name under which its programs import the package. */
  readonly packageName?: string;
  /** The directory of its fixtures, relative to this file. */
  readonly fixtures?: string;
  readonly spill?: string;
}

/** A released commit and its fixtures, which make.ts writes. */
export class Release {
  /** What the manual calls it, such as "0.3". */
  readonly name: string;
  readonly commit: string;
  readonly layout: number;
  /** The newest message format that it reads. */
  readonly messageFormat: number;
  readonly sharing: number;
  readonly packageName: string;
  readonly fixtures: string;
  /** The directory of the recorded spill files: a store finds them by their absolute path. */
  readonly spill: string;

  constructor(name: string, { commit, layout, messageFormat, ...options }: ReleaseOptions) {
    this.name = name;
    this.commit = commit;
    this.layout = layout;
    this.messageFormat = messageFormat;
    this.sharing = options.sharing ?? 0;
    this.packageName = options.packageName ?? "plasmid-store";
    this.fixtures = join(import.meta.dir, options.fixtures ?? `released/${commit}`);
    this.spill = options.spill ?? `/tmp/plasmid-released-${commit}/spill`;
  }

  /** The path from which the store `loaded` was loaded. It belongs to whoever holds `reserveLoadedFile`. */
  get loadedFile(): string {
    return join(dirname(this.spill), "loaded.save");
  }

  /** Whether its code is recorded, with a library for this processor. */
  get runs(): boolean {
    return this.has(`libplasmid-${process.arch}.so`);
  }

  /** Whether it has the features that came with the release `name`. */
  isAtLeast(name: string): boolean {
    return RELEASES.indexOf(this) >= RELEASES.indexOf(releaseOf(name));
  }

  has(fixture: string): boolean {
    return existsSync(join(this.fixtures, `${fixture}.gz`));
  }

  read(fixture: string): Uint8Array<ArrayBuffer> {
    return Bun.gunzipSync(readFileSync(join(this.fixtures, `${fixture}.gz`)));
  }

  readJson<T>(fixture: string): T {
    return JSON.parse(new TextDecoder().decode(this.read(`${fixture}.json`))) as T;
  }

  /** Unpacks the released package into `directory`. Returns its main module and its library. */
  install(directory: string): { entry: string; library: string } {
    const library = join(directory, "build", "release", "libplasmid.so");
    writeFile(library, this.read(`libplasmid-${process.arch}.so`));
    if (this.has("plasmid.js")) {
      writeFile(join(directory, "plasmid.js"), this.read("plasmid.js"));
      return { entry: join(directory, "plasmid.js"), library };
    }
    for (const [path, text] of Object.entries(this.readJson<Record<string, string>>("sources"))) {
      // The release runs with today's dependencies, and this one has a new name.
      writeFile(join(directory, path), text.replaceAll('"prom-client"', '"@prometheus-io/client"'));
    }
    symlinkSync(join(root, "node_modules"), join(directory, "node_modules"));
    return { entry: join(directory, "src", "index.ts"), library };
  }

  /**
   * Copies a recorded store into `directory` under the name `as`, and returns its file. Since 0.10, the copy of a store
   * whose process was killed is refused, so the file is made to pass for the one that the process had open.
   */
  restoreStore(directory: string, name: string, as: string = name): string {
    const file = join(directory, `${encodeURIComponent(as)}.plasmid`);
    writeFile(file, this.read(`${fixtureOf(name)}.plasmid`));
    if (this.isAtLeast("0.10")) {
      recordOwnInode(file);
      forgetBirth(file);
      prolongPeerPins(file);
    }
    return file;
  }

  /**
   * Copies a recorded store and its spill files under a new name, which it returns. The path of a spill file contains
   * the store's name, so no two copies share one. Destroying the store removes them.
   */
  restoreWithSpill(directory: string, name: string, as = `${name}-${crypto.randomUUID().slice(0, 8)}`): string {
    this.restoreStore(directory, name, as);
    for (const [path, bytes] of Object.entries(this.readJson<Record<string, string>>("spill"))) {
      if (path.startsWith(`${name}.`))
        writeFile(join(this.spill, as + path.slice(name.length)), Uint8Array.fromBase64(bytes));
    }
    return as;
  }

  /** Reserves `loadedFile` and its directory until the end of the block. Only one process at a time can have them. */
  async reserveLoadedFile(): Promise<AsyncDisposable> {
    const parent = dirname(this.loadedFile);
    mkdirSync(parent, { recursive: true, mode: 0o700 });
    // The lock ends with the standard input of `cat`, and so also if this process is killed.
    const holder = Bun.spawn(["flock", parent, "sh", "-c", "echo && cat"], { stdin: "pipe" });
    await holder.stdout.getReader().read();
    const clear = (): void => {
      for (const entry of readdirSync(parent, { withFileTypes: true }))
        if (entry.isFile()) rmSync(join(parent, entry.name));
    };
    clear();
    return {
      async [Symbol.asyncDispose](): Promise<void> {
        clear();
        await holder.stdin.end();
        await holder.exited;
      },
    };
  }
}

/** It has only the store and the codec. The C tests read its fixtures too. */
export const FIRST_RELEASE = new Release("0.1", {
  commit: "820d8cf",
  layout: 5,
  messageFormat: 1,
  packageName: "plasmid",
  fixtures: "released",
  spill: "/tmp/plasmid-released/spill",
});

/** The releases that also have caches, channels, tasks, a server and Python. To add one, list it here and run make.ts. */
export const LATER_RELEASES: readonly Release[] = [
  new Release("0.2", { commit: "c123aaf0", layout: 6, messageFormat: 1 }),
  new Release("0.3", { commit: "6ac651d5", layout: 7, messageFormat: 2 }),
  new Release("0.4", { commit: "992c3c7c", layout: 7, messageFormat: 3 }),
  new Release("0.5", { commit: "48266a69", layout: 7, messageFormat: 3 }),
  new Release("0.6", { commit: "a25fa322", layout: 7, messageFormat: 3 }),
  new Release("0.7", { commit: "9360dcea", layout: 7, messageFormat: 3 }),
  new Release("0.8", { commit: "d1599e1c", layout: 7, messageFormat: 3 }),
  new Release("0.9", { commit: "552c3ec2", layout: 7, messageFormat: 3, sharing: 1 }),
  new Release("0.10", { commit: "a0a24390", layout: 7, messageFormat: 3, sharing: 2 }),
];

export const RELEASES: readonly Release[] = [FIRST_RELEASE, ...LATER_RELEASES];

/**
 * Its code is recorded too, to test that it and this version refuse each other's stores. So is that of 0.1 and 0.2,
 * whose layouts are converted, and of 0.8, which knows no sharing numbers. The other releases have only data.
 */
export const LAST_RELEASE: Release = RELEASES.at(-1)!;

/** @throws if no release has this name or commit */
export function releaseOf(given: string | undefined): Release {
  const release = RELEASES.find(({ name, commit }) => given === name || given === commit);
  if (release !== undefined) return release;
  throw new Error(`${given} is not a release: give one of ${RELEASES.map(each => each.name).join(", ")}`);
}

/** The name of a store's fixtures, without an extension. */
export function fixtureOf(store: string): string {
  return store.replaceAll("/", "-");
}

function writeFile(path: string, data: Uint8Array | string): void {
  mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
  writeFileSync(path, data, { mode: 0o600 });
}
