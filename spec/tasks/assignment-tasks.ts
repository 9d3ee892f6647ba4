/** Tasks that report their node, attempt and units. */
import { actor, Pool, task, taskContext } from "./package.ts";

function seen() {
  const { node, attempt, resources } = taskContext()!;
  return { node, attempt, resources };
}

function seenAt(attempt: number) {
  if (seen().attempt < attempt) throw new Error("too early");
  return seen();
}

const RETRIED = { retryOn: () => true, retries: 3, retryDelay: 1 };

/** Fails before the given attempt. */
export const report = task(import.meta, "report", seenAt, RETRIED);

export const reportLate = task(import.meta, "reportLate", seenAt, { ...RETRIED, retryDelay: 3_600_000 });

export const reportAll = task(
  import.meta,
  "reportAll",
  function* (attempt: number) {
    yield seenAt(attempt);
  },
  RETRIED,
);

export const crash = task(import.meta, "crash", () => process.exit(1));

export const crashOnce = task(import.meta, "crashOnce", () => (seen().attempt === 1 ? process.exit(1) : seen()), {
  idempotent: true,
  retryDelay: 1,
});

/** Holds its resources until the store has an object with this name. */
export const hold = task(import.meta, "hold", async (name: string) => {
  await Pool.current.store.get(name);
  return seen().resources;
});

export const nest = task(import.meta, "nest", () => Pool.current.run(report.with({ resources: { gpu: 1 } }), 1));

export const Reporter = actor(
  import.meta,
  "Reporter",
  class {
    report() {
      return seen();
    }

    crash() {
      process.exit(1);
    }
  },
);
