/** What both the peers and their workers do with a row. */
import { task } from "plasmid-store/tasks";
import { ROWS } from "./rows/index.ts";

const undo: (() => void)[] = [];

/** Replaces the registrations of the previous row with those of this one. */
export async function configure(name: string, withRemedy: boolean): Promise<void> {
  while (undo.length > 0) undo.pop()!();
  const { load, setup, refused } = ROWS[name]!;
  await load?.();
  for (const step of [setup, withRemedy && refused?.setup]) if (step) undo.push(step());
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
  use: task(import.meta, "use", use),
  echo: task(import.meta, "echo", (value: unknown) => value),
  ignore: task(import.meta, "ignore", (_: unknown) => {}),
};
