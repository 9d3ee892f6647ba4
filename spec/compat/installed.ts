import { afterAll, beforeAll } from "bun:test";
import { temporaryFolder } from "../support/program.ts";
import type { Release } from "./releases.ts";

/** Unpacks a release once for all tests of the enclosing `describe` or file. `path` is valid while they run. */
export function installForTests(release: Release): { readonly path: string } {
  let folder: ReturnType<typeof temporaryFolder> | undefined;
  beforeAll(() => {
    folder = temporaryFolder("release");
    release.install(folder.path);
  }, 60_000);
  afterAll(() => folder?.[Symbol.dispose](), 60_000);
  return {
    get path() {
      return folder!.path;
    },
  };
}
