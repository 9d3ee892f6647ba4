import { Pool, task } from "./package.ts";

/** Returns the pids of a binary tree of tasks. */
export const pidsOfTree = task(import.meta, "pidsOfTree", async (depth: number, isSync = false): Promise<number[]> => {
  const { store } = Pool.current;
  const refs = depth === 0 ? [] : [0, 1].map(() => pidsOfTree.submit(depth - 1, isSync));
  const pids: number[][] = isSync ? refs.map(ref => store.getSync(ref)) : await store.get(refs);
  return [process.pid, ...pids.flat()];
});
