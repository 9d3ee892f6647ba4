import { afterAll, beforeAll, expect, test } from "bun:test";
import { dirname, join } from "node:path";
import { run } from "../../scripts/command.ts";
import { installNode } from "../../scripts/node/install.ts";
import { root } from "../../scripts/paths.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { linkForNode } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";

const node = await installNode();
const project = temporaryFolder("loading");
const shared = new SharedDirectory(`plasmid-loading-${process.pid}`);

beforeAll(() => linkForNode(project.path), 60_000);
afterAll(() => {
  project[Symbol.dispose]();
  shared[Symbol.dispose]();
}, 60_000);

/** Runs a CommonJS program, and returns all that it has printed. */
async function outputOf(program: string, flags: string[] = [], env: Record<string, string> = {}): Promise<string> {
  const options = { cwd: project.path, env: { ...shared.env, ...env } };
  return (await run([node, ...flags, "--eval", program], options)).output;
}

const OPEN = `const { Store, PlatformError } = require("plasmid-store");
  const { encode, decode } = require("plasmid-store/codec");
  try {
    using store = Store.open("a", { capacity: "1MiB", lifetime: "last-close" });
    console.log(store.peek(store.put("opened")));
  } catch (error) {
    console.log(error instanceof PlatformError, decode(encode("the codec works:")), error.message);
  }`;

const pretend = (name: string, value: string) => `Object.defineProperty(process, "${name}", { value: "${value}" });`;

// The package's dependencies are linked from the checkout.
const PERMISSION = ["--permission", ...[project.path, root].map(path => `--allow-fs-read=${path}`)];

test.each([
  ["in Electron", 'process.versions.electron = "40.0.0";', [], {}, /Electron.* separate Node\.js/],
  ["on macOS, without the WebAssembly core", pretend("platform", "darwin"), [], {}, /in-process stores is missing/],
  ["on another processor, likewise", pretend("arch", "riscv64"), [], {}, /in-process stores is missing/],
  ["with --no-addons", "", ["--no-addons"], {}, /Remove --no-addons/],
  ["with --permission", "", PERMISSION, {}, /add --allow-addons/],
])(
  "%s, opening a store throws a PlatformError with advice, and prints no warning",
  async (_, setUp, flags, env, advice) => {
    const output = await outputOf(setUp + OPEN, flags, env);
    expect(output).toMatch(/^true the codec works: .*\n$/);
    expect(output).toMatch(advice);
  },
);

test("with the permissions that the error names, a store opens", async () => {
  const named = (await outputOf(OPEN, PERMISSION)).match(/--allow-[\w=/-]+/g)!;
  const flags = named.map(flag => flag.replace("/dev/shm", dirname(shared.path)));
  expect(await outputOf(OPEN, [...PERMISSION, ...flags, "--disable-warning=SecurityWarning"])).toBe("opened\n");
});

const ROUND_TRIP = `const { Store } = require("plasmid-store");
  const { load, save } = require("plasmid-store/snapshot");
  (async () => {
    for (let boot = 0; boot < 3; boot++) {
      using store = Store.open("saved", { capacity: "1MiB", lifetime: "last-close" });
      await load(store, process.env.FILE, { once: true });
      console.log(store.update("boots", (boots = 0) => boots + 1, { pin: "name" }));
      await save(store, process.env.FILE);
    }
  })();`;

test("with --permission, snapshots need only access to their directory", async () => {
  using folder = temporaryFolder("permitted");
  const paths = [dirname(shared.path), folder.path];
  const access = paths.flatMap(path => [`--allow-fs-read=${path}`, `--allow-fs-write=${path}`]);
  const flags = [...PERMISSION, ...access, "--allow-addons", "--disable-warning=SecurityWarning"];
  expect(await outputOf(ROUND_TRIP, flags, { FILE: join(folder.path, "shop.save") })).toBe("1\n2\n3\n");
});

test("snapshots need no FileHandle, which Yarn's Plug'n'Play replaces, and no change of a mode or time", async () => {
  using folder = temporaryFolder("patched");
  const patch = `const fs = require("node:fs");
    fs.promises.open = async () => ({ sync() { throw new Error("Method not implemented."); } });
    for (const name of ["chmod", "fchmod", "utimes", "futimes"])
      fs[name + "Sync"] = () => { throw Object.assign(new Error("EPERM"), { code: "EPERM", syscall: name }); };
    require("node:module").syncBuiltinESMExports();`;
  expect(await outputOf(patch + ROUND_TRIP, [], { FILE: join(folder.path, "shop.save") })).toBe("1\n2\n3\n");
});

test("the capture preload can be imported, and prints nothing", async () => {
  expect(await outputOf("", ["--import", "plasmid-store/capture"])).toBe("");
});

test("the codec reads hidden classes through the addon, unless that fails its test", async () => {
  await Bun.write(
    join(project.path, "classes.mjs"),
    `import { Store } from "plasmid-store";
    const { dlopen } = process;
    let calls = 0;
    process.dlopen = (module, ...rest) => {
      dlopen(module, ...rest);
      const { summarize } = module.exports;
      module.exports.summarize = object => (calls++, summarize(object));
      if (globalThis.isWrong) module.exports.readHiddenClass = () => 3;
    };
    using store = Store.open("classes", { capacity: "16MiB", lifetime: "last-close" });
    console.log(store.peek(store.put([Object.defineProperty({ a: 1 }, "b", { value: 2 })]))[0].b === 2, calls > 0);`,
  );
  expect(await outputOf('import("./classes.mjs")')).toBe("true true\n");
  expect(await outputOf('globalThis.isWrong = true; import("./classes.mjs")')).toBe("true false\n");
});

test("without V8's functions, the addon warns once, and releases objects when the event loop turns", async () => {
  await Bun.write(
    join(project.path, "fallback.mjs"),
    `import { setImmediate } from "node:timers/promises";
    import { Store } from "plasmid-store";
    const { dlopen } = process;
    process.dlopen = (module, ...rest) => {
      dlopen(module, ...rest);
      delete module.exports.promptBuffer;
      delete module.exports.countNames;
      delete module.exports.readHiddenClass;
    };
    process.on("warning", ({ message }) => console.log(message));
    using store = Store.open("fallback", { capacity: "16MiB", lifetime: "last-close" });
    let sum = 0;
    for (let i = 0; i < 64; i++) {
      using ref = store.put(new Float64Array(1 << 17).fill(i));
      sum += store.lease(ref).use(array => array.at(-1));
      await setImmediate();
    }
    const kept = [3, 100].map(length => store.peek(store.put(Object.assign(Array(length).fill(0), { name: length }))).name);
    console.log(sum, ...kept);`,
  );
  const output = await outputOf('import("./fallback.mjs")', ["--no-warnings"]);
  expect(output).toMatch(/^[^\n]*lacks the V8 functions[^\n]*\n2016 3 100\n$/);
});
