import { AsyncResource } from "node:async_hooks";
import { addon } from "../core/addon.node.ts";

export async function callWithoutContext(work: () => void): Promise<void> {
  if (addon.core !== undefined) return addon.makeCallback(work);
  // A resource restores the context that it keeps in this undocumented field. spec/node/other-system.js tests that.
  const resource = new AsyncResource("plasmid");
  const field = Object.getOwnPropertySymbols(resource).find(key => key.description === "context_frame");
  if (field !== undefined) Reflect.set(resource, field, undefined);
  resource.runInAsyncScope(work);
}
