/**
 * The preload of every Bun process that starts in the checkout, or in a directory prepared by `preloadIn`. Under the test
 * runner, it replaces the package's sources with the bundle from child-code.ts.
 */
const directory = process.env.PLASMID_TEST_CODE;
// `--hot` must evaluate the package again, but does not repeat a preload.
if (directory && !process.execArgv.includes("--hot")) {
  const root = import.meta.dir.slice(0, -"scripts/test".length);
  const { chunkLoader } =
    require("../../src/code-cache/chunk-loader.ts") as typeof import("../../src/code-cache/chunk-loader.ts");
  const stubs = require(`${directory}/stubs.json`) as Record<string, string>;
  const load = chunkLoader(`${root}src/prebundled`, name => `${directory}/${name}`);
  Object.defineProperty(globalThis, Symbol.for("plasmid.spec.load"), { value: load });
  // The tarball runs these from their sources too.
  const filter = new RegExp(
    `^${RegExp.escape(root)}src/(?!capture/|runtime/modules/module-loader|tasks/worker/main).*\\.ts$`,
  );
  Bun.plugin({
    name: "child-code",
    setup: ({ onLoad }) =>
      void onLoad({ filter }, ({ path }) => {
        const source = path.slice(root.length);
        const contents = stubs[source];
        // Loading it from its source would silently create a second copy of its state and of all that it imports.
        if (contents === undefined) throw new Error(`add ${source} to INTERNAL_MODULES in scripts/test/child-code.ts`);
        return { contents, loader: "js" };
      }),
  });
  // Threads do not inherit preloads, and every server has one.
  globalThis.Worker = class extends Worker {
    constructor(url: string | URL, options: Bun.WorkerOptions = {}) {
      super(url, { ...options, preload: [import.meta.path, options.preload ?? []].flat() });
    }
  };
}
