import type { LocalCode } from "../../tasks/code/served-code.ts";
import type { TaskDeps } from "./deps.ts";
import { type BundleFile, type ModuleBundles, packageDirectoryOf } from "./module-bundles.ts";
import { checkBundleReply, type SentCall, TaskPath } from "./task-messages.ts";

/** A node announces and watches at most this many modules that it lacks. */
const MAX_ANNOUNCED = 8;

/** How many refusals are remembered, so that each is logged only once. */
const MAX_LOGGED = 1000;

/** This node cannot load a task's module. */
export class Refusal extends Error {}

/** Where a guest's code comes from. With neither field, the call carries it. */
export interface CodeSource {
  readonly local?: LocalCode;
  readonly bundle?: BundleFile;
}

type Wanted = Pick<SentCall, "module" | "version">;

/** Finds the code for the tasks of other nodes, and reports what is missing. */
export class GuestCode {
  readonly #deps: TaskDeps;
  readonly #bundles: ModuleBundles;
  /** The last refusal of each module, oldest first. */
  readonly #missing = new Map<string, Wanted & { readonly owner: string; readonly reason: string }>();
  readonly #logged = new Set<string>();
  /** The module that was checked last in this turn. The calls of a grant usually share it. */
  #checked: { readonly sent: SentCall; readonly outcome: CodeSource | Refusal } | undefined;

  constructor(deps: TaskDeps, bundles: ModuleBundles) {
    this.#deps = deps;
    this.#bundles = bundles;
  }

  /** @throws Refusal */
  sourceOf(owner: string, sent: SentCall): CodeSource {
    const last = this.#checked?.sent;
    if (last?.module !== sent.module || last.version !== sent.version || last.code !== sent.code) {
      this.#checked = { sent, outcome: this.#search(owner, sent) };
      queueMicrotask(() => (this.#checked = undefined));
    }
    const { outcome } = this.#checked!;
    if (outcome instanceof Refusal) throw outcome;
    return outcome;
  }

  /** The modules that this node has refused and still lacks, or undefined if there are none. */
  missing(): { module: string; reason: string }[] | undefined {
    for (const [module, wanted] of this.#missing)
      if (this.#deps.peers.stateOf(wanted.owner) === "gone" || this.#find(wanted) !== undefined)
        this.#missing.delete(module);
    if (this.#missing.size === 0) return undefined;
    return [...this.#missing.values()].map(({ module, reason }) => ({ module, reason }));
  }

  #search(owner: string, sent: SentCall): CodeSource | Refusal {
    const { allowsCode } = this.#deps.code.rules;
    const local = sent.code ? undefined : this.#find(sent);
    if (local !== undefined) {
      if (!sent.isExact) this.#missing.delete(sent.module);
      return { local };
    }
    if (allowsCode) return sent.code ? {} : { bundle: this.#fetchBundle(owner, sent) };
    return this.#refuse(owner, sent, "it lacks this version of the code, and was started without --allow-code");
  }

  #find({ module, version }: Wanted): LocalCode | undefined {
    return this.#deps.code.find(module, version);
  }

  #fetchBundle(owner: string, sent: SentCall): BundleFile {
    const { module, version } = sent;
    const fetch = async () => {
      const reply = await this.#deps.peers.send(owner, TaskPath.BUNDLE, { module, version });
      const { isBuilt, text } = checkBundleReply(reply);
      if (!isBuilt) throw this.#refuse(owner, sent, text);
      this.#missing.delete(module);
      return text;
    };
    return (
      this.#bundles.fileOf(module, version) ??
      this.#bundles.saveBundle(module, version, fetch, packageDirectoryOf(this.#deps.code.program.file))
    );
  }

  #refuse(owner: string, sent: SentCall, why: string): Refusal {
    const { module, version, code, isExact } = sent;
    const peer = `node ${this.#deps.peers.nameOf(owner)}`;
    const hasOther = !code && !this.#deps.code.rules.candidatesFor(module).next().done;
    const reason = code ? "needs --allow-code" : hasOther ? `differs from ${peer}` : "missing";
    // An exact version may be an old one that a recomputation needs. Lacking that is normal, so it is not announced.
    if (!isExact) {
      this.#missing.delete(module);
      this.#missing.set(module, { module, version, owner, reason });
      if (this.#missing.size > MAX_ANNOUNCED) this.#missing.delete(this.#missing.keys().next().value!);
    }
    const key = `${module} ${version}`;
    if (!this.#logged.has(key)) {
      if (this.#logged.add(key).size > MAX_LOGGED) this.#logged.delete(this.#logged.values().next().value!);
      this.#deps.log(
        "tasks are refused for their code",
        `${peer} offers tasks of ${module} (here: ${reason}), but ${why}`,
      );
    }
    return new Refusal(why);
  }
}
