// Canaries: if one fails, this Bun's `await` treats async contexts differently. Review src/runtime/context/await-flow.ts.

import { expect, test } from "bun:test";
import { AsyncLocalStorage } from "node:async_hooks";
import { currentFlow, FlowPromise, newFlow, permitsIn } from "../../src/runtime/context/await-flow.ts";

function acquire(id: string): Promise<void> {
  const flow = newFlow(id);
  flow.permits = 1;
  return new FlowPromise<void>(resolve => resolve()).enter(flow);
}

test("await saves the async context before it reads the promise's constructor", async () => {
  const storage = new AsyncLocalStorage<string>();
  const promise = Object.defineProperty(Promise.resolve(), "constructor", {
    get() {
      storage.enterWith("set by the getter");
      return Promise;
    },
  });
  async function callee(): Promise<string | undefined> {
    storage.enterWith("set before the await");
    await promise;
    return storage.getStore();
  }
  const result = callee();
  expect(storage.getStore()).toBe("set by the getter");
  expect(await result).toBe("set before the await");
});

test("a flow covers the code after its await but not its callers, even in optimized code", async () => {
  async function holder(): Promise<number> {
    await acquire("lock");
    return permitsIn(currentFlow(), "lock");
  }
  const seen = new Set<string>();
  for (let i = 0; i < 50_000; i++) {
    const result = holder();
    const inCaller = permitsIn(currentFlow(), "lock");
    seen.add(`holder ${await result}, caller ${inCaller} then ${permitsIn(currentFlow(), "lock")}`);
  }
  expect([...seen]).toEqual(["holder 1, caller 0 then 0"]);
});
