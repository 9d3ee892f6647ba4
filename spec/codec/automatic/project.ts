import { afterAll, beforeAll } from "bun:test";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { installNode } from "../../../scripts/node/install.ts";
import { environmentOf } from "../../frameworks/server.ts";
import { TestFolder } from "../../server/serve.ts";
import { LONG_HANG_MS, outputOf } from "../../support/child-output.ts";
import { linkForNode } from "../../support/package.ts";
import { temporaryFolder, unbundled } from "../../support/program.ts";

export const RUNTIMES = { bun: [process.execPath, "--no-install"], node: [await installNode()] };
export type Runtime = keyof typeof RUNTIMES;
export const EACH = ["bun", "node"] as const;
export const PAIRS = [
  ["bun", "node"],
  ["node", "bun"],
] as const;

const PRELUDE = `
  import { Store, register } from "plasmid-store";
  const warnings = [];
  process.removeAllListeners("warning").on("warning", ({ code, message }) => warnings.push(code + " " + message));
  const print = async value => { await new Promise(setImmediate); console.log(JSON.stringify(value)); };
  const failure = async work => { try { await work(); } catch (error) { return error.message; } };
  const save = (value, options) => Store.open("main", { capacity: "16MiB", ...options }).put(value, { name: "v", replace: true, pin: "name" });
  const load = options => Store.open("main", options).get("v");`;

/** An application with this package installed, for the tests of the enclosing `describe` or file. */
export class Project {
  readonly #folder = temporaryFolder("names");
  readonly #stores = new TestFolder();
  readonly path = this.#folder.path;
  readonly stores = this.#stores.path;
  readonly env = { ...unbundled, ...environmentOf(this.stores) };
  #count = 0;

  constructor(files: Record<string, string | object>) {
    beforeAll(async () => {
      await linkForNode(this.path);
      this.write({ "package.json": { name: "shop", type: "module" }, ...files });
    }, 120_000);
    afterAll(() => {
      this.#folder[Symbol.dispose]();
      this.#stores[Symbol.dispose]();
    });
  }

  write(files: Record<string, string | object>): void {
    for (const [name, content] of Object.entries(files)) {
      mkdirSync(dirname(join(this.path, name)), { recursive: true });
      writeFileSync(join(this.path, name), typeof content === "string" ? content : JSON.stringify(content));
    }
  }

  /** Runs a program that can use the names of `PRELUDE`. Returns what it passed to `print`. It must log nothing else. */
  async run(runtime: Runtime | string[], text: string, { directory = ".", file = "" } = {}) {
    const script = file || `main${++this.#count}.js`;
    this.write({ [join(directory, script)]: `${PRELUDE}\n${text}` });
    const child = Bun.spawn([...(Array.isArray(runtime) ? runtime : RUNTIMES[runtime]), script], {
      cwd: join(this.path, directory),
      env: this.env,
      stdio: ["ignore", "pipe", "pipe"],
    });
    const { stdout, stderr } = await outputOf(child, LONG_HANG_MS);
    if (child.exitCode !== 0 || stderr !== "") throw new Error(`${runtime} exited with ${child.exitCode}: ${stderr}`);
    return stdout === "" ? undefined : JSON.parse(stdout);
  }
}
