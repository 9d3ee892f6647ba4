import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { TestFolder } from "../server/serve.ts";
import { outputOf } from "../support/child-output.ts";
import { preloadIn, temporaryFolder } from "../support/program.ts";

const MARK = "result: ";

/** A statement that prints the value that `AppFolder.run` returns. */
export const report = (expression: string): string => `console.log("${MARK}" + JSON.stringify(${expression}));`;

/** An application with the package installed, and a directory for its stores. */
export class AppFolder implements Disposable {
  readonly #folder = temporaryFolder("app");
  readonly stores = new TestFolder();
  readonly path = this.#folder.path;

  constructor(files: Readonly<Record<string, string>>) {
    mkdirSync(join(this.path, "node_modules"));
    symlinkSync(root, join(this.path, "node_modules", "plasmid-store"));
    preloadIn(this.path);
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.path, name)), { recursive: true });
      writeFileSync(join(this.path, name), text);
    }
  }

  /** Starts a command in the directory. */
  spawn(command: readonly string[], env: Record<string, string> = {}): Bun.Subprocess<"ignore", "pipe", "pipe"> {
    return Bun.spawn([...command], {
      cwd: this.path,
      env: { ...process.env, NODE_ENV: undefined, PLASMID_DIRECTORY: this.stores.path, ...env },
      stdio: ["ignore", "pipe", "pipe"],
      // For tests that read the streams themselves. It is later than the timeout of `outputOf`, which explains a hang.
      timeout: 58_000,
      killSignal: "SIGKILL",
    });
  }

  /** Runs Bun in the directory. Throws unless it reports a result and succeeds. */
  // biome-ignore lint/suspicious/noExplicitAny: parsed JSON
  async run(args: readonly string[], env: Record<string, string> = {}): Promise<{ result: any; stderr: string }> {
    const child = this.spawn([process.execPath, ...args], env);
    const { stdout, stderr } = await outputOf(child);
    const lines = stdout.split("\n").filter(line => line.startsWith(MARK));
    if ((await child.exited) !== 0 || lines.length !== 1) throw new Error(`the program failed:\n${stdout}${stderr}`);
    return { result: JSON.parse(lines[0]!.slice(MARK.length)), stderr };
  }

  [Symbol.dispose](): void {
    this.#folder[Symbol.dispose]();
    this.stores[Symbol.dispose]();
  }
}
