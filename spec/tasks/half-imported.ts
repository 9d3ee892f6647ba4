/** A module that cannot be imported by workers, after it has defined its tasks. */
import { task } from "./package.ts";

export const settingOf = task(import.meta, "settingOf", () => settings.name);
export const one = task(import.meta, "one", () => 1);

function read(): { name: string } {
  if (process.env.PLASMID_TASK_WORKER !== undefined) throw new Error("there are no settings");
  return { name: "main" };
}

const settings = read();
