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
export async function configure(name: string, withRemedy: boolean): Promise<void> {
  while (undo.length > 0) undo.pop()!();
  warnings.length = 0;
  const { load, setup, refused, warned } = ROWS[name]!;
  await load?.();
  for (const step of [setup, withRemedy && (refused ?? warned)?.setup]) if (step) undo.push(step());
}

/** Returns one line of JSON for the row's `use`, and another for its `change` and the use after that. */
export async function use(name: string, value: unknown, isFrozen = false): Promise<string> {
  const row = ROWS[name]!;
  const used = JSON.stringify(await row.use(value));
  if (isFrozen || !row.change) return used;
  return `${used}\n${JSON.stringify([await row.change(value), await row.use(value)])}`;
}

export const inWorker = {
  configure: task(import.meta, "configure", configure),
  takeWarnings: task(import.meta, "takeWarnings", takeWarnings),
  use: task(import.meta, "use", use),
  echo: task(import.meta, "echo", (value: unknown) => value),
  ignore: task(import.meta, "ignore", (_: unknown) => {}),
};
