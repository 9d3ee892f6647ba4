/** Which files were changed together. A commit that adds or fixes behaviour usually changes the spec that proves it. */
import { run } from "../command.ts";

/** Returns the files of each commit, under their current names. A shallow clone has few commits, and an archive none. */
export async function readCommits(tree: string): Promise<string[][]> {
  const log = ["git", "log", "--format=%x00", "--name-status", "--find-renames", "-l200", "--", "src", "spec"];
  const { code, output } = await run(log, { cwd: tree });
  if (code !== 0) return [];
  const renamed = new Map<string, string>();
  // The newest commit comes first, so every later name of a file is known.
  return output.split("\0").map(commit =>
    [...commit.matchAll(/^[AMR]\d*\t([^\t\n]+)(?:\t(.+))?$/gm)].flatMap(([, path, newPath]) => {
      if (newPath === undefined) return renamed.get(path!) ?? path!;
      renamed.set(path!, renamed.get(newPath) ?? newPath);
      return [];
    }),
  );
}
