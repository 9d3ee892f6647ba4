import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";

/** Makes every later import of this package yield the copy in `root`, whichever one is installed beside the importer. */
export function sharePackage(root: string): void {
  const manifest = join(root, "package.json");
  const { name, exports } = JSON.parse(readFileSync(manifest, "utf8")) as { name: string; exports: object };
  // bun-ignore TS100096: the workers of a compiled program never call this.
  const load = createRequire(manifest);
  const specifiers = Object.keys(exports).map(subpath => name + subpath.slice(1));
  const paths = specifiers.map(specifier => load.resolve(specifier));
  Bun.plugin({
    name,
    setup(build) {
      for (const [i, specifier] of specifiers.entries())
        build.module(specifier, () => ({ exports: { ...load(paths[i]!) }, loader: "object" }));
    },
  });
}
