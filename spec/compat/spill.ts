import { Store } from "../../src/index.ts";
import { directory } from "../store/fresh.ts";
import type { Release } from "./releases.ts";

/**
 * Like `Release.restoreSpill`, but destroys the test's stores before it gives up the files. A later destruction would
 * remove those that another test run has restored meanwhile.
 */
export async function restoreSpill(release: Release): Promise<Disposable> {
  const stack = new DisposableStack();
  stack.use(await release.restoreSpill());
  stack.defer(() => {
    for (const name of Store.list({ directory })) Store.destroy(name, { directory });
  });
  return stack;
}
