import { appendFileSync, existsSync } from "node:fs";
import type { ObjectRef } from "../../src/index.ts";
import { actor, Pool, task } from "../tasks/package.ts";

/** Results of this size stay on their node, and their copies are not listed in the directory. */
const BYTES = 100_000;

/** Says where a task notes its runs, and under which label. */
export interface Note {
  readonly file: string;
  readonly label: string;
  /** The task waits while this file exists. */
  readonly gate?: string;
}

/** A block filled with one more than the sum of the first bytes of `parts`. */
function next({ file, label, gate }: Note, ...parts: Uint8Array[]): Uint8Array {
  appendFileSync(file, `${label}\n`);
  while (gate !== undefined && existsSync(gate)) Bun.sleepSync(5);
  return new Uint8Array(BYTES).fill(parts.reduce((sum, part) => sum + part[0]!, 1));
}

export const step = task(import.meta, "step", next, { idempotent: true });
export const stepOnce = task(import.meta, "stepOnce", (...args: Parameters<typeof next>) => next(...args));
export const stepTwice = task(import.meta, "stepTwice", (note: Note) => next(note), { idempotent: true, retries: 1 });

export const split = task(
  import.meta,
  "split",
  (note: Note) => [next(note), ...[2, 3].map(value => new Uint8Array(BYTES).fill(value))],
  { idempotent: true, returns: 3 },
);

export const stepInside = task(
  import.meta,
  "stepInside",
  async (note: Note, { parts }: { parts: ObjectRef<Uint8Array>[] }) =>
    next(note, ...(await Pool.current.store.get(parts))),
  { idempotent: true },
);

/** Submits `step` from this task's node, and returns its ref once it has finished. */
export const delegate = task(import.meta, "delegate", async (note: Note, { near }: { near: ObjectRef }) => {
  const ref = step.with({ near }).submit(note);
  // A task near the result starts once that exists, and does not fetch it.
  await Pool.current.run(nothing.with({ near: ref }));
  return [ref];
});

export const sentStep = task(import.meta, "sentStep", (value: number) => new Uint8Array(100_000).fill(value), {
  code: true,
  idempotent: true,
});

export const nothing = task(import.meta, "nothing", () => null);

export const Maker = actor(
  import.meta,
  "Maker",
  class {
    make(): Uint8Array {
      return new Uint8Array(BYTES);
    }
  },
);
