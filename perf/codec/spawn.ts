import { join } from "node:path";
import type { Outcome } from "./head-to-head.ts";

/** Runs head-to-head.ts in a fresh process. */
export async function headToHead(data: string, ours: string, peer: string, env = {}): Promise<Outcome> {
  return JSON.parse(
    await outputOf([process.execPath, join(import.meta.dir, "head-to-head.ts"), data, ours, peer], env),
  );
}

/** The timings of several processes as pairs of ours and the peer's. */
export function pairsOf(outcomes: readonly Outcome[], direction: "encode" | "decode"): (readonly [number, number])[] {
  return outcomes.flatMap(({ [direction]: [mine, theirs] = [[], []] }) =>
    mine.map((ns, i) => [ns, theirs[i]!] as const),
  );
}

export async function outputOf(command: string[], env = {}): Promise<string> {
  const child = Bun.spawn(command, { env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "inherit"] });
  const text = await child.stdout.text();
  if ((await child.exited) !== 0) throw new Error(`${command.join(" ")} failed`);
  return text;
}
