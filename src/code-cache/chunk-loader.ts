/** Loads the CommonJS chunks that scripts/release/prebundle.ts writes. They run the same from any directory. */
import { join } from "node:path";

/** What a chunk uses instead of `import.meta`, `require` and `import()`. */
interface ChunkContext {
  readonly dir: string;
  readonly path: string;
  readonly require: ((specifier: string) => unknown) & { resolve(specifier: string): string };
  import(specifier: string): Promise<unknown>;
}

/** Loads a chunk once, and returns its exports. `name` is like `./chunk-1a2b.cjs`. */
export type ChunkLoader = (name: string) => object;

const isChunk = (specifier: string): boolean => specifier.startsWith("./") && specifier.endsWith(".cjs");

/** The chunks behave as if they were in `home`. `locate` returns the file from which one is really loaded. */
export function chunkLoader(home: string, locate: (name: string) => string): ChunkLoader {
  const requireFromHome = process.getBuiltinModule("node:module").createRequire(join(home, "chunk.cjs"));
  /** A chunk that is being evaluated has the value null. */
  const loaded = new Map<string, object | null>();

  function load(name: string): object {
    const known = loaded.get(name);
    // Import cycles can't work: unlike an ES module, a chunk has no exports until it has finished evaluating.
    if (known === null) throw new Error(`${name} is required by a chunk that its own top-level code requires`);
    if (known !== undefined) return known;
    loaded.set(name, null);
    try {
      const { run } = requireFromHome(locate(name)) as { run(context: ChunkContext): object };
      const exported = run({ dir: home, path: join(home, name), require: requireAny, import: importAny });
      loaded.set(name, exported);
      return exported;
    } catch (error) {
      loaded.delete(name);
      throw error;
    }
  }

  function requireAny(specifier: string): unknown {
    return isChunk(specifier) ? load(specifier) : requireFromHome(specifier);
  }

  requireAny.resolve = (specifier: string) =>
    isChunk(specifier) ? join(home, specifier) : requireFromHome.resolve(specifier);

  async function importAny(specifier: string): Promise<unknown> {
    // Like `import()`, it lets the calling chunk finish first.
    await undefined;
    return isChunk(specifier) ? load(specifier) : await import(Bun.resolveSync(specifier, home));
  }

  return load;
}
