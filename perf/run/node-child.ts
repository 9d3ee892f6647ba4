import { rmSync } from "node:fs";
import { join, relative, resolve } from "node:path";
import type { BunPlugin } from "bun";
import { installNode } from "../../scripts/node/install.ts";
import { root } from "../../scripts/paths.ts";
import { linkForNode } from "../../spec/support/package.ts";
import { Child, type ChildOptions } from "./child.ts";

const CHILDREN = join(root, "perf/benches/children");
/** Inside the checkout, so that the scripts find the peers. */
const BUILT = join(root, "build/perf/node");

/** Replaces imports of entry points, such as `src/cache/index.ts`, with those that a user would write. */
const byPackageName: BunPlugin = {
  name: "package",
  setup: ({ onResolve }) =>
    void onResolve({ filter: /\/src\/(\w+\/)?index\.ts$/ }, ({ path, resolveDir }) => ({
      path: join("plasmid-store", relative(join(root, "src"), resolve(resolveDir, path, ".."))),
      external: true,
    })),
};

/**
 * Downloads Node.js, installs the package, and compiles the children named `node-*`, because Node.js needs
 * memory to load TypeScript. Returns the function that starts one.
 */
export async function nodeChildren(): Promise<
  (name: string, args?: readonly string[], options?: ChildOptions) => Child
> {
  const runtime = await installNode();
  rmSync(BUILT, { recursive: true, force: true });
  await linkForNode(BUILT);
  // Otherwise the name of the package would refer to the checkout.
  await Bun.write(join(BUILT, "package.json"), '{ "type": "module" }');
  await Bun.build({
    entrypoints: [...new Bun.Glob("node-*.ts").scanSync({ cwd: CHILDREN, absolute: true })],
    root: CHILDREN,
    outdir: BUILT,
    target: "node",
    packages: "external",
    plugins: [byPackageName],
  });
  return (name, args, options) => new Child(join(BUILT, `${name}.js`), args, { ...options, runtime });
}
