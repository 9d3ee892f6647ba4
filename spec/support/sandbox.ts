import { existsSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import manifest from "../../package.json" with { type: "json" };
import { builtLibrary, root } from "../../scripts/paths.ts";
import { SharedDirectory } from "../../scripts/support/leftovers.ts";
import { killProcesses } from "../../scripts/support/processes.ts";
import { findArrowPython, findPython } from "../../scripts/tools/python.ts";
import { waitForChild } from "./child-output.ts";
import { freePort, startDirectory, withoutDirectory } from "./directory.ts";
import { NodeServer } from "./node.ts";
import { isSuite, preloadIn, temporaryFolder } from "./program.ts";
import { commandsOf, type Example, outputOf, type Snippet } from "./snippets.ts";

const PORT = /(?<=localhost:|127\.0\.0\.1:|PORT=|\bport: )\d{4}\b/g;
const DEFAULT_DIRECTORY = "/dev/shm/plasmid-$(id -u)";

const arrowPython = findArrowPython();
const python = arrowPython ?? findPython("numpy");
let sandboxes = 0;

interface Options {
  /** A project that has the package installed. Default: a new directory, linked to this checkout. */
  project?: string;
  env?: Record<string, string | undefined>;
  /** Runs the example with this Node.js, and without Bun on the PATH. Needs `project`. */
  node?: string;
  /** What `kill` sends. Default: SIGTERM. */
  signal?: NodeJS.Signals;
}

function snippetsIn({ sections }: Example): Snippet[] {
  return sections.flatMap(({ steps }) => steps);
}

function machineOf({ text }: Snippet): string | undefined {
  return /^(?:\/\/|#) .*\b(first|second) machine\b/.exec(text)?.[1];
}

/** Whether the example needs a program that is not installed. */
export function lacksProgram(example: Example): boolean {
  return snippetsIn(example).some(
    snippet =>
      (withoutDirectory && machineOf(snippet) !== undefined) ||
      (python === undefined && (snippet.language === "python" || /^\$ python/m.test(snippet.text))) ||
      (arrowPython === undefined && /^(import|from) (pyarrow|pandas|polars|duckdb)/m.test(snippet.text)),
  );
}

/** Installs this checkout and its development dependencies in a directory, as symbolic links. */
export function linkPackages(project: string, copy: string = root): void {
  mkdirSync(join(project, "node_modules", ".bin"), { recursive: true });
  symlinkSync(join(copy, manifest.bin.plasmid), join(project, "node_modules", ".bin", "plasmid"));
  symlinkSync(copy, join(project, "node_modules", manifest.name));
  for (const name of new Set(Object.keys(manifest.devDependencies).map(name => name.split("/")[0]!))) {
    symlinkSync(join(root, "node_modules", name), join(project, "node_modules", name));
  }
}

export function writeFile(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${text}\n`);
}

/** Runs an example with its own working directory, stores and ports. Throws if it fails or prints something else. */
export async function runExample(example: Example, options: Options = {}): Promise<void> {
  await using sandbox = new Sandbox(options);
  if (snippetsIn(example).some(machineOf)) await sandbox.startCluster();
  for (const { files, steps } of example.sections) {
    for (const [name, file] of files) sandbox.save(name, file);
    for (const step of steps) await (step.language === "console" ? sandbox.runSession(step) : sandbox.runProgram(step));
  }
}

class Sandbox implements AsyncDisposable {
  readonly #cleanup = new AsyncDisposableStack();
  readonly #stores = this.#cleanup.use(new SharedDirectory(`plasmid-docs-${process.pid}-${sandboxes++}`));
  readonly #scratch = this.#cleanup.use(temporaryFolder("docs")).path;
  readonly #project: string;
  readonly #env: Record<string, string | undefined>;
  readonly #ports = new Map<string, string>();
  readonly #background: Job[] = [];
  readonly #isOnNode: boolean;
  readonly #signal: NodeJS.Signals;

  constructor({ project, env = process.env, node, signal = "SIGTERM" }: Options) {
    this.#isOnNode = node !== undefined;
    this.#signal = signal;
    this.#project = project ?? join(this.#scratch, "project");
    const bin = join(this.#scratch, "bin");
    const bun = process.execPath;
    const programs = { python3: python, ...(node === undefined ? { bun, node: bun, npx: bun } : { node }) };
    const path = (env.PATH ?? "").split(":").filter(entry => node === undefined || !existsSync(join(entry, "bun")));
    mkdirSync(bin);
    for (const [name, program] of Object.entries(programs)) {
      writeFileSync(join(bin, name), `#!/bin/sh\nexec "${program}" "$@"\n`, { mode: 0o755 });
    }
    if (project === undefined) {
      mkdirSync(this.#project);
      linkPackages(this.#project);
      preloadIn(this.#project);
    }
    this.#env = {
      // A checkout has no prebuilt core for an executable to embed.
      ...(project === undefined && { PLASMID_LIBRARY: builtLibrary("release") }),
      ...env,
      ...this.#stores.env,
      PATH: [bin, join(this.#project, "node_modules", ".bin"), ...path].join(":"),
      PORT: this.#port("3000"),
      NO_COLOR: "1",
      no_proxy: "*",
      PYTHONPATH: join(root, "python"),
      OPENBLAS_NUM_THREADS: "1",
    };
  }

  async startCluster(): Promise<void> {
    const { url } = this.#cleanup.use(await startDirectory());
    for (const machine of ["first", "second"]) {
      this.#cleanup.use(await NodeServer.join(join(this.#stores.path, machine), url));
    }
  }

  save(name: string, { text }: Snippet): void {
    // JSON has no comments, so the line with the name is not part of the file.
    writeFile(join(this.#project, name), this.#localize(name.endsWith(".json") ? text.replace(/.*\n/, "") : text));
  }

  async runProgram(program: Snippet): Promise<void> {
    const { place, language, text } = program;
    const file = program.file ?? (language === "python" ? "example.py" : `example${isSuite(text) ? ".test" : ""}.ts`);
    this.save(file, program);
    const machine = machineOf(program);
    const runner =
      language === "python" ? "python3" : !isSuite(text) ? "node" : this.#isOnNode ? "node --test" : "bun test";
    const job = this.#start(place, `${runner} ./${file}`, machine && join(this.#stores.path, machine));
    await job.finish(outputOf(program).map(line => this.#localize(line)));
    if (job.stderr !== "" && !isSuite(text)) throw job.failure("wrote to stderr");
  }

  async runSession(session: Snippet): Promise<void> {
    for (const { command, output } of commandsOf({ ...session, text: this.#localize(session.text) })) {
      if (/^kill %\d+$/.test(command)) {
        await this.#background[Number(command.split("%")[1]) - 1]!.terminate(this.#signal);
      } else if (command === "kill $(jobs -p); wait") {
        await Promise.all(this.#background.splice(0).map(job => job.terminate(this.#signal)));
      } else if (command.endsWith(" &")) {
        const job = this.#start(session.place, command.slice(0, -2));
        this.#background.push(job);
        await job.waitFor(output);
      } else {
        await this.#start(session.place, `exec 2>&1; ${command}`).finish(output);
      }
    }
  }

  #start(place: string, command: string, stores = this.#env.PLASMID_DIRECTORY): Job {
    return this.#cleanup.use(new Job(place, command, this.#project, { ...this.#env, PLASMID_DIRECTORY: stores }));
  }

  #localize(text: string): string {
    return text.replace(PORT, port => this.#port(port)).replaceAll(DEFAULT_DIRECTORY, this.#env.PLASMID_DIRECTORY!);
  }

  #port(documented: string): string {
    if (!this.#ports.has(documented)) this.#ports.set(documented, String(freePort()));
    return this.#ports.get(documented)!;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }
}

/** A shell command, in a process group of its own. */
class Job implements AsyncDisposable {
  stderr = "";
  /** Set once the process has exited and all its output has arrived. */
  #hasExited = false;
  /** Both streams, in order of arrival. */
  #output = "";
  readonly #title: string;
  readonly #child: Bun.Subprocess<"ignore", "pipe", "pipe">;
  readonly #drained: Promise<unknown>;

  constructor(place: string, command: string, cwd: string, env: Record<string, string | undefined>) {
    this.#title = `${place}: ${command}`;
    this.#child = Bun.spawn(["bash", "-o", "pipefail", "-c", command], {
      cwd,
      env,
      stdio: ["ignore", "pipe", "pipe"],
      detached: true,
    });
    this.#drained = Promise.all([this.#collect("stdout"), this.#collect("stderr"), this.#child.exited]);
    void this.#drained.then(() => {
      this.#hasExited = true;
    });
  }

  async #collect(stream: "stdout" | "stderr"): Promise<void> {
    for await (const text of this.#child[stream].pipeThrough(new TextDecoderStream())) {
      this.#output += text;
      if (stream === "stderr") this.stderr += text;
    }
  }

  /** Waits for a successful exit, and checks the output. */
  async finish(expected: readonly string[]): Promise<void> {
    await this.#waitFor(this.#drained);
    if (this.#child.exitCode !== 0) throw this.failure(`exited with ${this.#child.exitCode ?? this.#child.signalCode}`);
    this.#expectOutput(expected);
  }

  /** Waits until a command that keeps running has printed these lines. */
  async waitFor(expected: readonly string[]): Promise<void> {
    if (expected.length === 0) throw this.failure("needs a line of output that shows when it is ready");
    const poll = async (): Promise<void> => {
      while (!this.#hasExited && this.#firstMissing(expected) !== undefined) await Bun.sleep(10);
    };
    await this.#waitFor(poll());
    this.#expectOutput(expected);
  }

  async terminate(signal: NodeJS.Signals): Promise<void> {
    this.#child.kill(signal);
    await this.#waitFor(this.#drained);
    if (this.#child.exitCode !== 0 && this.#child.signalCode !== signal) throw this.failure("did not stop cleanly");
  }

  #waitFor(work: Promise<unknown>): Promise<unknown> {
    return waitForChild(this.#child, work, () => `${this.#title}\n${this.#output}`);
  }

  #expectOutput(expected: readonly string[]): void {
    const missing = this.#firstMissing(expected);
    if (missing !== undefined) throw this.failure(`did not print "${missing}"`);
  }

  #firstMissing(expected: readonly string[]): string | undefined {
    // The runtimes print strings with different quotes.
    const requote = (text: string) => text.replaceAll("'", '"');
    let rest = requote(this.#output);
    return expected.find(line => {
      const pieces = requote(line)
        .split("…")
        .map(piece => piece.trim().split(/\s+/).map(RegExp.escape).join("\\s+"));
      // Without the lookarounds, "4" would match "42".
      const match = new RegExp(`(?<!\\w)${pieces.join(".*?")}(?!\\w)`).exec(rest);
      if (match !== null) rest = rest.slice(match.index + match[0].length);
      return match === null;
    });
  }

  failure(what: string): Error {
    return new Error(`${this.#title} ${what}\n${this.#output}`);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    killProcesses(this.#child.pid);
    await this.#child.exited;
  }
}
