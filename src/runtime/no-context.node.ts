import { addon } from "./addon.node.ts";

export async function callWithoutContext(work: () => void): Promise<void> {
  // Without the core, there is no store for tasks to run on.
  if (addon.core !== undefined) addon.makeCallback(work);
}
