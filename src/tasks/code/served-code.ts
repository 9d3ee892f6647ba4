import { statSync } from "node:fs";
import { attempt } from "../../base/attempt.ts";
import { VersionError } from "../../base/errors.ts";
import { timeouts } from "../../base/timeouts.ts";
import type { Graph } from "../../runtime/modules/module-graph.ts";
import { now } from "../../runtime/time/clock.ts";
import { EMBEDDED_ROOT } from "../process/bundle.ts";
import { findWorkerProgram, type WorkerProgram } from "../process/child.ts";
import type { Relocation } from "../protocol/definitions.ts";
import type { ClientExecutable } from "../protocol/messages.ts";
import type { ModuleRules } from "./module-rules.ts";
import { executableGraphOf, forgetGraph, graphOf } from "./version.ts";

/** The files that Bun's resolver reads once in the life of a process, possibly when a worker starts. */
const SETTINGS_FILE = /\/(package|[jt]sconfig[^/]*)\.json$/;

/** A module that this server may run. */
export interface LocalCode {
  readonly module: string;
  readonly version: string;
  /** Set if the caller knows the module under another path. */
  readonly relocation?: Relocation;
}

/** The code under a server's `--modules`: tracks its versions, and says when the workers are outdated. */
export class ServedCode {
  readonly rules: ModuleRules;
  /** Called when the workers must be replaced. */
  readonly listeners = new Set<() => void>();
  #program: WorkerProgram;
  /** The result of each module's last check. */
  readonly #graphs = new Map<string, Graph>();
  /** Caches the checks made since `#checkedAt`, by the caller's path of the module. */
  readonly #checked = new Map<string, LocalCode>();
  #checkedAt = Number.NEGATIVE_INFINITY;
  /** Whether a client may have new code, so that missing imports are searched again. */
  #isThorough = false;
  /** The digest of each file that the current workers may have read. Modules can share those. */
  readonly #digests = new Map<string, string>();
  /** When the workers were last replaced, in milliseconds since the Unix epoch. */
  #replacedAt = Date.now();
  /** The versions of the executable so far. */
  readonly #executables = new Set<string>();

  constructor(rules: ModuleRules, program: WorkerProgram) {
    this.rules = rules;
    this.#program = program;
    if (program.kind !== undefined) this.#check(program.file);
  }

  get program(): WorkerProgram {
    return this.#program;
  }

  /** The version of the compiled program that the workers run, if they run one. */
  get executable(): string | undefined {
    return this.#program.kind === "executable" ? this.admit(EMBEDDED_ROOT).version : undefined;
  }

  /** Makes the next calls check their files, because a client may have read newer ones. */
  expire(): void {
    this.#checkedAt = Number.NEGATIVE_INFINITY;
  }

  /** Returns what runs for a client's module. @throws InvalidArgumentError if the module is not allowed */
  admit(module: string): LocalCode {
    this.#update();
    let code = this.#checked.get(module);
    if (code !== undefined) return code;
    // A link may have been switched just now.
    this.#followLinks();
    const local = this.rules.admit(module);
    code = localCode(module, local, this.#check(local).version);
    this.#remember(module, code);
    return code;
  }

  /** Like `admit`, but returns only the version, and undefined if the module is gone or not allowed. */
  currentVersionOf(module: string): string | undefined {
    return attempt(() => this.admit(module).version);
  }

  /** Searches for another node's module, under any path. */
  find(module: string, version: string): LocalCode | undefined {
    this.#update();
    const key = `${module}\0${version}`;
    const known = this.#checked.get(key);
    if (known !== undefined) return known;
    this.#followLinks();
    for (const local of this.rules.candidatesFor(module)) {
      const own = this.#check(local).version;
      if (own === "" || own !== version) continue;
      const code = localCode(module, local, own);
      this.#remember(key, code);
      return code;
    }
    return undefined;
  }

  /** The files that a worker is expected to find when it imports the module, as of the last check. */
  graphOf(module: string): Graph {
    return this.#graphs.get(module) ?? this.#check(module);
  }

  /** Rechecks a module immediately, after a worker has reported that its files differ from the expected ones. */
  refresh(module: string): void {
    this.expire();
    this.#check(module);
  }

  /** Whether the workers run another version of a compiled client. */
  differsFrom({ version }: ClientExecutable): boolean {
    return (this.executable ?? version) !== version;
  }

  /**
   * Checks that the workers' executable is newer than the client's. Versions are hashes, so this relies on the versions
   * seen earlier and on mtimes. @throws VersionError if the client may be newer
   */
  checkSupersedes({ version, builtAt }: ClientExecutable): void {
    const { file } = this.#program;
    if (this.#executables.has(version) || (statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0) > builtAt) return;
    const what = `the server's workers run ${file}, which is an older build than this program`;
    throw new VersionError(what, {}, "Replace that file with this program's executable.");
  }

  #update(): void {
    if (now() - this.#checkedAt < timeouts.moduleVersionMs) return;
    this.#isThorough = this.#checkedAt === Number.NEGATIVE_INFINITY;
    this.#checked.clear();
    this.#checkedAt = now();
  }

  #remember(key: string, code: LocalCode): void {
    // Otherwise the result of a slow scan would expire at once.
    if (this.#checked.size === 0) this.#checkedAt = now();
    this.#checked.set(key, code);
  }

  #followLinks(): void {
    if (!this.rules.update()) return;
    for (const module of this.#graphs.keys()) forgetGraph(module);
    this.#graphs.clear();
    this.#digests.clear();
    this.#replaceWorkers();
  }

  #check(module: string): Graph {
    const graph = this.#scan(module);
    const earlier = this.#graphs.get(module);
    if (graph === earlier) return graph;
    const isEdited = ([path, , digest]: Graph["files"][number]) => {
      const known = this.#digests.get(path);
      if (known !== undefined || digest === "" || !SETTINGS_FILE.test(path)) return (known ?? digest) !== digest;
      return (statSync(path, { throwIfNoEntry: false })?.ctimeMs ?? 0) > this.#replacedAt;
    };
    const hasGrown = earlier?.isComplete === false && earlier.version !== graph.version;
    if (hasGrown || graph.files.some(isEdited)) this.#replaceWorkers();
    this.#graphs.set(module, graph);
    for (const [path, , digest] of graph.files) this.#digests.set(path, digest);
    return graph;
  }

  #scan(module: string): Graph {
    const { kind, file } = this.#program;
    const program = kind === "executable" ? executableGraphOf(file) : kind && graphOf(file, this.#isThorough);
    if (kind === "executable") this.#executables.add(program!.version);
    if (program !== undefined && (module === file || module.startsWith(EMBEDDED_ROOT))) return program;
    const own = graphOf(module, this.#isThorough);
    if (program === undefined) return own;
    // The workers of a bundle run its entry point before any chunk.
    return { ...own, version: `${own.version}.${program.version}`, files: [...own.files, ...program.files] };
  }

  #replaceWorkers(): void {
    this.#checked.clear();
    this.#replacedAt = Date.now();
    try {
      const program = findWorkerProgram(this.rules.paths);
      // Modules of an earlier release would otherwise register their tasks with that release's copy of this package.
      if (program.file !== this.#program.file) this.#program = { ...program, sharesPackage: !program.kind };
    } catch {
      // A deployment is under way, so keep the previous program. If that is gone too, starting a worker will report it.
    }
    for (const listener of this.listeners) listener();
  }
}

function localCode(given: string, module: string, version: string): LocalCode {
  if (given === module) return { module, version };
  const [from, to] = [given.split("/"), module.split("/")];
  while (from.length > 1 && to.length > 1 && from.at(-1) === to.at(-1)) for (const names of [from, to]) names.pop();
  return { module, version, relocation: [from.join("/"), to.join("/")] };
}
