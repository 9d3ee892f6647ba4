/** What both the peers and their workers do with a row. */
import { setImmediate } from "node:timers/promises";
import { task } from "plasmid-store/tasks";
import { ROWS } from "./rows/index.ts";

const warnings: string[] = [];
process.on("warning", (warning: Error & { code?: string }) => {
  if (warning.code === "PLASMID_LOSSY_VALUE") warnings.push(warning.message);
});

export async function takeWarnings(): Promise<string[]> {
  await setImmediate();
  return warnings.splice(0);
}

const undo: (() => void)[] = [];

/** Replaces the registrations of the previous row with those of this one. */
export function configure(name: string, withRemedy: boolean): void {
  while (undo.length > 0) undo.pop()!();
  warnings.length = 0;
  const { setup, refused, warned } = ROWS[name]!;
  for (const step of [setup, withRemedy && (refused ?? warned)?.setup]) if (step) undo.push(step());
}

export const use = async (name: string, value: unknown): Promise<string> =>
  JSON.stringify(await ROWS[name]!.use(value));

export const inWorker = {
  configure: task(import.meta, "configure", configure),
  takeWarnings: task(import.meta, "takeWarnings", takeWarnings),
  use: task(import.meta, "use", use),
  echo: task(import.meta, "echo", (value: unknown) => value),
  ignore: task(import.meta, "ignore", (_: unknown) => {}),
};
