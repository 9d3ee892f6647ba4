import { existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Where the kept store has its spill files: a store finds them by their absolute path. */
export const SPILL = "/tmp/plasmid-released/spill";

const KEPT = join(import.meta.dir, "released");

/** Whether the old library runs here. */
export const runs = existsSync(join(KEPT, `libplasmid-${process.arch}.so.gz`));

/** A file that the first release wrote. */
export function kept(name: string): Uint8Array<ArrayBuffer> {
  return Bun.gunzipSync(readFileSync(join(KEPT, `${name}.gz`)));
}

/** The state of a kept store just before its process ended. */
export interface Facts {
  /** Exported refs by the names of their objects. */
  readonly refs: Record<string, string>;
  readonly freed: string;
}

export function facts(store: string): Facts {
  return JSON.parse(new TextDecoder().decode(kept(`${store}.json`))) as Facts;
}

/** Unpacks the old package into `folder`, and gives the start of a program that uses it as `plasmid`. */
export function releasedProgram(folder: string): string {
  mkdirSync(folder, { recursive: true });
  const library = join(folder, "libplasmid.so");
  const module = join(folder, "plasmid.js");
  writeFileSync(library, kept(`libplasmid-${process.arch}.so`));
  writeFileSync(module, kept("plasmid.js"));
  return `process.env.PLASMID_LIBRARY = ${JSON.stringify(library)};
    const plasmid = await import(${JSON.stringify(module)});
    const say = value => require("node:fs").writeSync(1, JSON.stringify(value) + "\\n");`;
}

/** Puts a kept store into `directory`, as a copy from a backup. */
export function restoreStore(directory: string, name: string): string {
  const file = join(directory, `${name}.plasmid`);
  mkdirSync(directory, { recursive: true, mode: 0o700 });
  writeFileSync(file, kept(`${name}.plasmid`), { mode: 0o600 });
  return file;
}

/** Puts the kept spill files where they were; they are removed at the end of the block. Only one process at a time can have them there. */
export async function restoreSpill(): Promise<Disposable> {
  const root = dirname(SPILL);
  for (let tries = 0; ; tries++) {
    try {
      mkdirSync(root, { mode: 0o700 });
      break;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EEXIST") throw error;
      // A test needs them for a few seconds: one that takes longer was killed.
      if (tries > 600) rmSync(root, { recursive: true, force: true });
      await Bun.sleep(50);
    }
  }
  const files = JSON.parse(new TextDecoder().decode(kept("spill.json"))) as Record<string, string>;
  for (const [path, bytes] of Object.entries(files)) {
    mkdirSync(dirname(join(SPILL, path)), { recursive: true, mode: 0o700 });
    writeFileSync(join(SPILL, path), Uint8Array.fromBase64(bytes), { mode: 0o600 });
  }
  return { [Symbol.dispose]: () => rmSync(root, { recursive: true, force: true }) };
}

/** The objects of the store `closed` by name, all pinned. Four are together larger than its memory, and one is larger by itself. */
export function contents(): Record<string, unknown> {
  const text = "naïve café 日本語 😀";
  const large = (fill: number, bytes: number) => new Uint8Array(bytes).fill(fill);
  return {
    plain: { a: 1, b: [true, null, -0.5], text, when: new Date(77), big: 2n ** 70n },
    rich: new Map<unknown, unknown>([
      [text, new Set([1, "2"])],
      [3, /x/gi],
    ]),
    nothing: undefined,
    floats: Float64Array.from({ length: 5000 }, (_, i) => i / 3),
    "spilled/0": large(10, 300_000),
    "spilled/1": { x: large(11, 300_000), text },
    "spilled/2": large(12, 300_000),
    "spilled/3": large(13, 300_000),
    oversize: large(14, 1_500_000),
  };
}

/** Names of the store `killed` that nothing keeps, from the one that goes first on. */
export const CACHE = ["cache/0", "cache/2", "cache/4", "cache/5", "cache/1", "cache/3"] as const;
