import { copyFileSync, mkdirSync, readdirSync, rmSync, statSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { run, tail } from "../../scripts/command.ts";
import { builtLibrary, root } from "../../scripts/paths.ts";
import type { Lock } from "./lock.ts";
import { createOnce, removeUnused } from "./lockfile.ts";
import type { Side } from "./pair.ts";

const TREES = join(root, "build", "perf", "trees");
const MAX_TREES = 6;
/** How long to wait for another process that builds the same tree. */
const WAIT_S = 1200;

/** The revision does not exist, or its core can't be built. */
export class RevisionError extends Error {}

/** Returns the full hash of a revision. @throws RevisionError */
export async function resolveRevision(name: string): Promise<string> {
  const { code, output } = await git("rev-parse", "--verify", "--quiet", `${name}^{commit}`);
  if (code !== 0) throw new RevisionError(`unknown revision ${name}`);
  return output.trim();
}

/** The default base of a comparison: HEAD, or HEAD~1 if there are no uncommitted changes. */
export async function defaultBase(): Promise<string> {
  return (await isDirty()) ? "HEAD" : "HEAD~1";
}

/** Whether the checkout has uncommitted changes. */
export async function isDirty(): Promise<boolean> {
  return (await git("status", "--porcelain", "--untracked-files=no")).output.trim() !== "";
}

/** The first-parent commits in `good..bad`, oldest first. */
export async function between(good: string, bad: string): Promise<string[]> {
  const { code, output } = await git("rev-list", "--first-parent", "--reverse", `${good}..${bad}`);
  if (code !== 0) throw new RevisionError(`git rev-list failed:\n${tail(output, 5)}`);
  return output.split("\n").filter(line => line !== "");
}

/** Returns the subject of a commit. */
export async function subjectOf(revision: string): Promise<string> {
  return (await git("log", "-1", "--format=%s", revision)).output.trim();
}

/** This checkout, with its uncommitted changes. */
export function thisTree(): Side {
  return { tree: root, library: builtLibrary("release") };
}

/**
 * Checks out a revision in a worktree under build/, with a release build of its library. The worktree is cached for
 * later comparisons, and uses this checkout's node_modules.
 */
export async function checkOut(revision: string, signal?: AbortSignal): Promise<Side> {
  return (await checkOutAll([revision], signal))[0]!;
}

/** Like `checkOut`. It prunes the cache only at the end, so that it removes none of these revisions. */
export async function checkOutAll(revisions: readonly string[], signal?: AbortSignal): Promise<Side[]> {
  const sides: Side[] = [];
  for (const revision of revisions) sides.push(await lockedTree(revision, signal));
  await pruneTrees();
  return sides;
}

async function lockedTree(revision: string, signal?: AbortSignal): Promise<Side> {
  const sha = await resolveRevision(revision);
  const tree = join(TREES, sha);
  const { code: missing } = await git("cat-file", "-e", `${sha}:CMakeLists.txt`);
  if (missing !== 0) throw new RevisionError(`that revision has no core to build: ${sha.slice(0, 10)}`);
  mkdirSync(TREES, { recursive: true });
  if (!inUse.has(sha)) {
    const lock = await createOnce(tree, () => createTree(tree, sha, signal), WAIT_S, signal);
    if (lock === undefined)
      throw new RevisionError(`another process has been building ${sha} for ${WAIT_S / 60} minutes`);
    inUse.set(sha, lock);
  }
  return { tree, library: join(tree, "build", "release", "libplasmid.so") };
}

/** Locks that keep the worktrees in use from being pruned. A bisection, for example, reuses one in every step. */
const inUse = new Map<string, Lock>();

/** Removes the oldest worktrees, except for the last few and those in use. */
async function pruneTrees(): Promise<void> {
  const createdAt = (name: string) => statSync(join(TREES, name), { throwIfNoEntry: false })?.birthtimeMs ?? 0;
  const others = readdirSync(TREES).filter(name => /^[0-9a-f]{40}$/.test(name) && !inUse.has(name));
  for (const name of others.sort((a, b) => createdAt(b) - createdAt(a)).slice(MAX_TREES - 1)) {
    await removeUnused(join(TREES, name), () => remove(join(TREES, name)));
  }
}

async function remove(tree: string): Promise<void> {
  await git("worktree", "remove", "--force", tree);
  rmSync(tree, { recursive: true, force: true });
  await git("worktree", "prune");
}

async function createTree(tree: string, sha: string, signal?: AbortSignal): Promise<void> {
  // Remove leftovers of an interrupted build.
  await remove(tree);
  const { code, output } = await git("worktree", "add", "--detach", "--force", tree, sha);
  if (code !== 0) throw new RevisionError(`git worktree add failed:\n${tail(output, 10)}`);
  const directory = join(tree, "build", "release");
  if (await hasSameCore(sha)) {
    mkdirSync(directory, { recursive: true });
    copyFileSync(builtLibrary("release"), join(directory, "libplasmid.so"));
    return;
  }
  await build(tree, directory, signal);
}

/** Whether a revision has the same C sources as this checkout, in which case its library need not be built. */
async function hasSameCore(sha: string): Promise<boolean> {
  const sources = ["csrc", "CMakeLists.txt", "CMakePresets.json"];
  const added = await git("ls-files", "--others", "--exclude-standard", ...sources);
  return added.output.trim() === "" && (await git("diff", "--quiet", sha, "--", ...sources)).code === 0;
}

async function build(tree: string, directory: string, signal?: AbortSignal): Promise<void> {
  const jobs = String(availableParallelism());
  for (const command of [
    ["cmake", "-S", tree, "-B", directory, "-DCMAKE_BUILD_TYPE=Release"],
    ["cmake", "--build", directory, "--target", "plasmid", "-j", jobs],
  ]) {
    const { code, output } = await run(command, { timeoutMs: 600_000, ...(signal && { signal }) });
    if (code !== 0) throw new RevisionError(`${command.join(" ")} failed:\n${tail(output, 20)}`);
  }
}

function git(...args: string[]) {
  return run(["git", ...args], { timeoutMs: 60_000 });
}
