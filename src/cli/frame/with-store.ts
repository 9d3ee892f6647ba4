import { PlasmidError } from "../../base/errors.ts";
import { Store } from "../../store/store.ts";
import { report } from "./report.ts";

/**
 * Opens existing stores one after the other, and does `work` with each. A failure is printed, the next store has its turn, and the exit code
 * becomes 1.
 * The call is a client of the store like any other: a "last-close" store stays if another process has it open.
 * The call does not convert the store of an older version, because that version may still want to open it.
 */
export function withEachStore(
  names: readonly string[],
  directory: string | undefined,
  work: (store: Store) => void,
): void {
  for (const name of names) {
    try {
      using store = Store.open(name, { directory, mustExist: true, convert: false });
      work(store);
    } catch (error) {
      if (!(error instanceof PlasmidError)) throw error;
      report(error);
      process.exitCode = 1;
    }
  }
}
