import { join } from "node:path";
import type { Tree } from "../probes/probe.ts";

/** Loads a checkout's code. Environment variables select its native library and the directory for its stores. */
export async function loadTree(tree: string): Promise<Tree> {
  const [{ Store }, { encode, decode }] = await Promise.all([
    import(join(tree, "src/index.ts")),
    import(join(tree, "src/codec/index.ts")),
  ]);
  return { Store, encode, decode, directory: process.env.PLASMID_PERF_FOLDER! };
}
