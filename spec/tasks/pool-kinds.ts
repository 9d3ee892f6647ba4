/** Runs the same tests on each kind of pool. */
import { afterAll, beforeAll, describe } from "bun:test";
import { type ConnectedPool, Pool } from "../../src/tasks/index.ts";
import { ServeProcess, TestFolder } from "../server/serve.ts";

export type PoolKind = "a pool" | "a pool without workers" | "a server";

/** `define` gets a function that returns the pool, which is open while its tests run. */
export function onEachPool(define: (pool: () => Pool | ConnectedPool, kind: PoolKind) => void): void {
  describe.each<PoolKind>(["a pool", "a pool without workers", "a server"])("in %s", kind => {
    const stack = new AsyncDisposableStack();
    let pool: Pool | ConnectedPool;
    beforeAll(async () => {
      const directory = stack.use(new TestFolder()).path;
      if (kind === "a server") {
        const flags = ["--capacity", "16MiB", "--workers", "1", "--modules", import.meta.dir];
        stack.use(await ServeProcess.start(directory, flags));
        pool = stack.use(await Pool.connect("main", { directory }));
      } else {
        const options = { workers: Number(kind === "a pool"), capacity: "16MiB", lifetime: "last-close" } as const;
        pool = stack.use(await Pool.open("main", { ...options, directory }));
      }
    });
    afterAll(() => stack.disposeAsync());
    define(() => pool, kind);
  });
}

export const errorOf = (work: PromiseLike<unknown>) =>
  work.then(
    () => undefined,
    error => error,
  );
