import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { dirname, join } from "node:path";
import { tableFromArrays, tableFromIPC, tableToIPC } from "@uwdata/flechette";
import manifest from "../../package.json" with { type: "json" };
import { MEMORY_CORE, updateMemoryCore } from "../../scripts/build/memory-core.ts";
import { run } from "../../scripts/command.ts";
import { NODE_BUNDLE } from "../../scripts/node/bundle.ts";
import { FIRST_NODE, installNode, NODE_VERSIONS } from "../../scripts/node/install.ts";
import { builtLibrary, root } from "../../scripts/paths.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { installFromNpm } from "../../scripts/tools/npm.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";
import { copySources, pack } from "../support/package.ts";
import { temporaryFolder } from "../support/program.ts";
import { runExample } from "../support/sandbox.ts";
import { examplesOf, snippetsOf, tour, withoutBun } from "../support/snippets.ts";
import { environmentWithoutBun } from "../support/without-bun.ts";

const TIMEOUT_MS = 240_000;
const READ = "EUR 8.5\n";

const node = await installNode();
const bun = process.execPath;
const folder = temporaryFolder("install");
const project = join(folder.path, "project");
const shared = new SharedDirectory(`plasmid-install-${process.pid}`);
const userEnv = await environmentWithoutBun(node, folder.path);
let runs = 0;

/** Returns a function that runs programs as a user would, with new stores, and by default with nothing on the PATH. */
function shellIn(cwd: string, more: Record<string, string> = {}) {
  const stores = join(shared.path, String(runs++));
  const env = { PATH: "/nowhere", HOME: folder.path, NO_COLOR: "1", PLASMID_DIRECTORY: stores, ...more };
  return async (...command: string[]): Promise<string> => {
    const child = Bun.spawn(command, { cwd, env, stdin: "ignore", stdout: "pipe", stderr: "pipe" });
    const [stdout, stderr, code] = await Promise.all([child.stdout.text(), child.stderr.text(), child.exited]);
    return stdout + stderr + (code === 0 ? "" : `exit code ${code}`);
  };
}

/** Runs a command with this machine's tools and registry, the latest npm, no Bun, and caches of its own. */
async function succeed(cwd: string, ...command: string[]): Promise<string> {
  const env = { ...userEnv, BUN_INSTALL_CACHE_DIR: join(folder.path, "bun-cache") };
  const { code, output } = await run(command, { cwd, env });
  if (code !== 0) throw new Error(`${command.join(" ")} failed:\n${output}`);
  return output;
}

/** Creates a project with the README's writer and reader. */
function createProject(directory: string): string {
  mkdirSync(directory, { recursive: true });
  writeFileSync(join(directory, "package.json"), '{ "type": "module" }');
  for (const { file, text } of snippetsOf("README.md")) if (file) writeFileSync(join(directory, file), text);
  return directory;
}

/** Returns the command at the end of a message. */
function commandIn(message: string): string[] {
  const scripts = /: node "([^"]+)" "([^"]+)"$/m.exec(message)?.slice(1);
  if (scripts === undefined) throw new Error(`there is no command in: ${message}`);
  return ["node", ...scripts];
}

/** Returns the line of the install guide that starts with `start`, without its comment. */
function adviceOf(start: string): string {
  const lines = readFileSync(join(root, "docs/start/install.md"), "utf8").split("\n");
  return lines.find(line => line.startsWith(start))!.replace(/ +#.*/, "");
}

const NPM_INSTALL = ["npm", "install", "--no-audit", "--no-fund", "--prefer-offline"];

beforeAll(async () => {
  await updateMemoryCore();
  await succeed(createProject(project), ...NPM_INSTALL, await pack(folder.path, [MEMORY_CORE]));
}, TIMEOUT_MS);
afterAll(() => {
  folder[Symbol.dispose]();
  shared[Symbol.dispose]();
}, TIMEOUT_MS);

describe("from a tarball that npm has installed", () => {
  test("no package has an install script", () => {
    expect(readFileSync(join(project, "package-lock.json"), "utf8")).not.toContain("hasInstallScript");
  });

  test("without Bun, the README's example runs as written", () => runExample(tour(), { project, node }), TIMEOUT_MS);

  test(
    "the tutorial runs as written on Node.js, and needs Bun only after it says so",
    async () => {
      const page = "docs/start/tutorial.md";
      const shop = join(folder.path, "shop");
      cpSync(project, shop, { recursive: true, verbatimSymlinks: true });
      const packages = (["hono", "@hono/node-server"] as const).map(
        name => `${name}@${manifest.devDependencies[name]}`,
      );
      await succeed(shop, ...NPM_INSTALL, ...packages);
      const [tutorial] = examplesOf(page);
      const before = withoutBun(tutorial!);
      const text = readFileSync(join(root, page), "utf8");
      const [unmarked] = examplesOf(page, text.slice(0, text.indexOf("The remaining steps need the server")));
      expect(before.sections.flatMap(({ steps }) => steps)).toEqual(unmarked!.sections.flatMap(({ steps }) => steps));
      // docs.spec.ts sends SIGTERM.
      await runExample(before, { project: shop, node, signal: "SIGINT" });

      await succeed(shop, ...NPM_INSTALL, "--ignore-scripts", "bun");
      await runExample(
        { title: page, sections: tutorial!.sections.slice(before.sections.length) },
        { project: shop, node },
      );
    },
    TIMEOUT_MS,
  );

  const runtimes = { Bun: bun, "Node.js": node };
  for (const [writerName, writer] of Object.entries(runtimes)) {
    for (const [readerName, reader] of Object.entries(runtimes)) {
      test(`the README's writer runs on ${writerName}, and its reader on ${readerName}`, async () => {
        const shell = shellIn(project);
        expect(await shell(writer, "writer.ts")).toBe("");
        expect(await shell(reader, "reader.ts")).toBe(READ);
      });
    }
  }

  test.each([...NODE_VERSIONS])(
    "on Node.js %s, import and require give the same exports, with the names that they have on Bun",
    async version => {
      const specifiers = Object.entries(manifest.exports)
        .filter(([, conditions]) => Object.hasOwn(Object(conditions), "node"))
        .map(([subpath]) => join(manifest.name, subpath));
      expect(specifiers).toHaveLength(Object.keys(manifest.exports).length - ["package.json"].length);
      const program = `(async () => {
      const seen = new Map();
      for (const specifier of ${JSON.stringify(specifiers)}) {
        const required = require(specifier);
        for (const [name, value] of Object.entries(await import(specifier)).sort(([a], [b]) => a.localeCompare(b))) {
          // Only Bun's entries export the internal functions that encoded data refers to.
          if (/^(tableOf|sent|actorProxy|failedTask|refStream|sharedHandle)/.test(name)) continue;
          if (!seen.has(name)) seen.set(name, value);
          console.log(specifier, name, typeof value, /^[A-Z]/.test(name) && value.name, required[name] === value, seen.get(name) === value);
        }
      }
    })();`;
      writeFileSync(join(project, "exports.cjs"), program);
      const shell = shellIn(project);
      const output = await shell(await installNode(version), "exports.cjs");
      expect(output).toContain("plasmid-store Store function Store true true\n");
      expect(output).toBe(await shell(bun, "exports.cjs"));
    },
    TIMEOUT_MS,
  );

  // The permissions leave Node.js no access to /proc, /sys or /dev.
  const confined = ["--permission", `--allow-fs-read=${project}`, `--allow-fs-write=${project}`];
  const withoutNativeCode: Record<string, () => Promise<string[]>> = {
    Bun: async () => [bun],
    "Bun with --no-addons": async () => [bun, "--no-addons"],
    "Node.js with --no-addons": async () => [node, "--no-addons", ...confined],
    "the first Node.js with --no-addons": async () => [await installNode(FIRST_NODE), "--no-addons"],
  };
  for (const [runtime, command] of Object.entries(withoutNativeCode)) {
    test.each(["darwin", "win32"])(
      `on %s, every feature works within one process on ${runtime}`,
      async platform => {
        cpSync(join(import.meta.dir, "other-system.js"), join(project, "other-system.js"));
        const shell = shellIn(project, { PLASMID_DIRECTORY: "", PLASMID_LIBRARY: "/nowhere" });
        const output = await shell(...(await command()), "other-system.js", platform, join(project, `${runs}.save`));
        expect(output).toBe(`there is no shared memory for stores on ${platform}\n8.5\n`);
      },
      TIMEOUT_MS,
    );
  }

  test("Node.js runs the package, with workers, from pnpm's layout, and writes nothing there", async () => {
    const linked = createProject(join(folder.path, "linked"));
    const modules = join(linked, "node_modules", ".pnpm", "plasmid-store@0", "node_modules");
    cpSync(join(project, "node_modules"), modules, { recursive: true, verbatimSymlinks: true });
    symlinkSync(join(modules, "plasmid-store"), join(linked, "node_modules", "plasmid-store"));
    const tasks = `import { task } from "plasmid-store/tasks";
      export const pid = task(import.meta, "pid", () => process.pid);`;
    const main = `import { Pool } from "plasmid-store/tasks";
      import { pid } from "./tasks.js";
      await using pool = await Pool.open("pool", { capacity: "16MiB", workers: 1 });
      console.log((await pool.run(pid)) !== process.pid);`;
    writeFileSync(join(linked, "tasks.js"), tasks);
    writeFileSync(join(linked, "main.js"), main);
    const changeTimes = () =>
      [".", ...(readdirSync(modules, { recursive: true }) as string[])].map(
        file => statSync(join(modules, file)).ctimeMs,
      );
    const before = changeTimes();
    expect(await shellIn(linked)(node, "main.js")).toBe("true\n");
    expect(changeTimes()).toEqual(before);
  });

  test(
    "Deno reads what Bun has put, and Bun what Deno has put",
    async () => {
      const deno = [await installFromNpm(`@deno/linux-${process.arch}-glibc`, "2.9.6", "deno"), "run", "--allow-all"];
      for (const [writer, reader] of [
        [[bun], deno],
        [deno, [bun]],
      ] as const) {
        const shell = shellIn(project, { DENO_NO_UPDATE_CHECK: "1" });
        expect(await shell(...writer, "writer.ts")).toBe("");
        expect(await shell(...reader, "reader.ts")).toBe(READ);
      }
    },
    TIMEOUT_MS,
  );

  test.each(["darwin", "win32"])("on %s, serve advises Linux and not Bun", async platform => {
    const preload = join(folder.path, "platform.cjs");
    writeFileSync(preload, `Object.defineProperty(process, "platform", { value: "${platform}" });`);
    const message = await shellIn(project)(
      node,
      "-r",
      preload,
      "node_modules/plasmid-store/src/cli/plasmid.js",
      "serve",
    );
    expect(message).toMatch(/Run it on Linux.*exit code 1$/s);
    expect(message).not.toContain("Bun");
  });

  test(
    "without Bun, the command says how to build a standalone binary, and that works",
    async () => {
      const shell = shellIn(project);
      await shell(node, "writer.ts");
      const message = await shell(node, "node_modules/.bin/plasmid", "serve");
      const command = commandIn(message);
      expect(command.join(" ").replaceAll(`${project}/`, "")).toBe(adviceOf("node node_modules/"));
      expect(await succeed(project, ...command)).toEndWith(`${join(project, "plasmid")}\n`);
      expect(await shell("./plasmid", "ls", "shop")).toContain("prices");
      expect(readdirSync(join(project, "node_modules"))).not.toContain("@uwdata");

      using stores = new TestFolder();
      const env = { XDG_CACHE_HOME: join(folder.path, "cache") };
      await using server = await ServeProcess.startProgram([join(project, "plasmid")], stores.path, [], env);
      // The server reads the first table itself, and a converter reads the second.
      for (const rows of [3, 30_000]) {
        const path = `/v1/stores/main/objects/${rows}`;
        const body = tableToIPC(tableFromArrays({ id: new Int32Array(rows) }), {})!;
        const headers = { "content-type": "application/vnd.apache.arrow.stream" };
        expect((await server.fetch(path, { method: "PUT", headers, body })).status).toBe(201);
        expect(tableFromIPC(await (await server.fetch(path)).bytes()).numRows).toBe(rows);
      }
      for (const path of ["/", "/metrics"]) expect((await server.fetch(path)).status).toBe(200);
    },
    TIMEOUT_MS,
  );
});

describe("from git", () => {
  const repository = join(folder.path, "repository");
  const tools = join(folder.path, "tools");
  const withBun = { PATH: tools, PLASMID_LIBRARY: builtLibrary("release") };

  beforeAll(async () => {
    copySources(repository);
    // Otherwise npm would install them all before it packs the clone.
    writeFileSync(join(repository, "package.json"), JSON.stringify({ ...manifest, devDependencies: {} }));
    await succeed(repository, "git", "init", "--quiet");
    await succeed(repository, "git", "add", "--all");
    await succeed(repository, "git", "-c", "user.name=a", "-c", "user.email=a@example.com", "commit", "-qm", "all");
    mkdirSync(tools);
    symlinkSync(bun, join(tools, "bun"));
  }, TIMEOUT_MS);

  test(
    "an install by npm names the command that builds its code, and then compiles its core",
    async () => {
      const installed = createProject(join(folder.path, "by npm"));
      const install = adviceOf("npm install --allow-git").replace(/git\+https:\S+/, `git+file://${repository}`);
      await succeed(installed, "sh", "-c", install);
      const message = await shellIn(installed)(node, "writer.ts");
      expect(message).toContain("ERR_PLASMID_PLATFORM");
      await succeed(installed, ...commandIn(message));
      expect(await shellIn(installed)(node, "writer.ts")).toContain("apt-get install gcc");

      // spec/native/compile.spec.ts runs a real compiler, which takes half a minute.
      const compiler = join(tools, "cc");
      writeFileSync(
        compiler,
        `#!/bin/sh\ncase "$*" in *-shared*) cp "${builtLibrary("release")}" libplasmid.so; esac`,
        { mode: 0o700 },
      );
      const shell = shellIn(installed, { PATH: process.env.PATH!, CC: compiler });
      expect(await shell(node, "writer.ts")).toMatch(/plasmid: compiled its core for linux-.*\n$/);
      expect(await shell(node, "reader.ts")).toBe(READ);
    },
    TIMEOUT_MS,
  );

  test(
    "an install by Bun builds its code for Node.js on first use",
    async () => {
      const installed = createProject(join(folder.path, "by bun"));
      await succeed(installed, bun, "add", `git+file://${repository}`);
      const shell = shellIn(installed, withBun);
      expect(await shell(node, "writer.ts")).toBe("");
      expect(await shell(node, "reader.ts")).toBe(READ);
    },
    TIMEOUT_MS,
  );

  test(
    "a checkout never runs code that is older than its sources",
    async () => {
      const checkout = join(folder.path, "checkout");
      await succeed(folder.path, "git", "clone", "--quiet", repository, checkout);
      symlinkSync(join(root, "node_modules"), join(checkout, "node_modules"));
      const chunks = dirname(NODE_BUNDLE);
      cpSync(join(project, "node_modules", "plasmid-store", chunks), join(checkout, chunks), { recursive: true });
      const load = [node, "--eval", 'require("plasmid-store/tensor")'];
      expect(await shellIn(checkout)(...load)).toBe("");

      appendFileSync(join(checkout, "src", "tensor", "index.ts"), 'console.log("edited");');
      // The clock of a file system is coarse.
      utimesSync(join(checkout, NODE_BUNDLE), 1, 1);
      expect(await shellIn(checkout)(...load)).toContain("is older than its sources");
      expect(await shellIn(checkout, withBun)(...load)).toBe("edited\n");
    },
    TIMEOUT_MS,
  );
});
