import { afterAll, beforeAll } from "bun:test";
import { temporaryFolder } from "../support/program.ts";
import type { Release } from "./releases.ts";

/** Unpacks a release once for all tests of the enclosing `describe` or file. `path` is valid while they run. */
export function installForTests(
  release: Release,
  { onThisCore = false, forNode = false } = {},
): { readonly path: string } {
  let folder: ReturnType<typeof temporaryFolder> | undefined;
  beforeAll(() => {
    folder = temporaryFolder("release");
    if (onThisCore) release.installOnThisCore(folder.path);
    else release.install(folder.path);
    if (forNode) release.addNodeCode(folder.path);
  }, 60_000);
  afterAll(() => folder?.[Symbol.dispose](), 60_000);
  return {
    get path() {
      return folder!.path;
    },
  };
}
