/** Tasks that wait, crash, or both. */
import { appendFileSync } from "node:fs";
import { die } from "./defined.ts";
import { Pool, task } from "./package.ts";

export const catchDeath = task(import.meta, "catchDeath", (cpus: number) =>
  Pool.current.run(die.with({ cpus })).catch(error => (error as Error).name),
);

/** Appends its process to `log`, and then waits for the object `name`. */
export const waitFor = task(import.meta, "waitFor", async (name: string, log: string) => {
  appendFileSync(log, `${process.pid}\n`);
  await Pool.current.store.get(name, { timeout: 60_000 });
  return process.pid;
});

export const dieAfter = task(import.meta, "dieAfter", (_argument: unknown) => die.run());

export const pidAfter = task(import.meta, "pidAfter", async (_a: unknown, _b: unknown) => {
  await Bun.sleep(3);
  return process.pid;
});
