/** The requests with which a node fetches the arguments of another node's task. */
import { afterAll, beforeAll, describe, expect, spyOn, test } from "bun:test";
import { Sources } from "../../../src/cluster/objects/fetching/sources.ts";
import { NodeAccess } from "../../../src/store/cluster-node/node-access.ts";
import type { ConnectedPool } from "../../../src/tasks/index.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { add, lengthOf } from "../../tasks/defined.ts";
import { startTwoNodes, THERE } from "../in-process.ts";

describe.skipIf(withoutDirectory)("the arguments of a task on another node", () => {
  const stack = new AsyncDisposableStack();
  let pool: ConnectedPool;
  beforeAll(async () => {
    pool = await startTwoNodes(stack);
  }, 60_000);
  afterAll(() => stack.disposeAsync(), 60_000);

  /** The number of objects in each request. */
  async function requestsOf(work: () => Promise<void>): Promise<number[]> {
    using describeObjects = spyOn(Sources.prototype, "describe");
    await work();
    return describeObjects.mock.calls.map(([, , batch]) => batch.length);
  }

  test("come in one request with their list if they are small", async () => {
    const [a, b] = [pool.store.put(1), pool.store.put(2)];
    expect(await requestsOf(async () => expect(await pool.run(add.with(THERE), a, b)).toBe(3))).toEqual([3]);
  }, 60_000);

  test("follow their list if they are large", async () => {
    const bytes = pool.store.put(new Uint8Array(100_000));
    const work = async () => expect(await pool.run(lengthOf.with(THERE), bytes)).toBe(100_000);
    expect(await requestsOf(work)).toEqual([1, 1]);
  }, 60_000);

  test("are fetched later if the early request cannot be made", async () => {
    using prefetch = spyOn(NodeAccess.prototype, "prefetch").mockImplementation(() => {
      throw new Error("planted");
    });
    expect(await pool.run(add.with(THERE), pool.store.put(3), 4)).toBe(7);
    expect(prefetch).toHaveBeenCalledTimes(1);
  }, 60_000);
});
