/** Races that real nodes hit too rarely: the object changes state between a refused allocation and the check after it. */

import { expect, test } from "bun:test";
import { Receiver } from "../../../src/cluster/objects/fetching/receiver.ts";
import { pendingFetch } from "../../../src/cluster/objects/fetching/sources.ts";
import { Code } from "../../../src/native/code.ts";
import { failure } from "../../../src/native/failure.ts";
import { NO_REF, type ObjectRef, refAt } from "../../../src/object/ref.ts";
import { remoteRef } from "../../../src/store/remote/remote-refs.ts";
import { OVERFLOWS, type SpaceOptions } from "../../../src/store/wait/wait-options.ts";

/** Returns the outcomes of receiving an object whose allocation fails with `code`. */
async function receive(code: number, isMissingAfterwards: boolean): Promise<string[]> {
  const outcomes: string[] = [];
  const internals = {
    node: { receive: () => Promise.reject(failure(code, {})) },
    pending: { isPending: () => isMissingAfterwards },
  };
  const store = { internals } as never;
  const receiver = new Receiver({ store } as never, null!, 1 << 20, new AbortController().signal, {
    stored: () => outcomes.push("stored"),
    failed: () => outcomes.push("failed"),
    retry: () => outcomes.push("retry"),
  });
  const wanted = pendingFetch({ ref: NO_REF, remote: remoteRef(NO_REF, { node: "home", slot: 0 }), priority: 2 });
  await receiver.receive(store, wanted, { state: "sealed", inband: 10, buffers: [] } as never, [], "home");
  return outcomes;
}

test.each(["NOT_SEALED", "ALREADY_SEALED", "FREED", "LOST"] as const)(
  "after %s, an object is requested again only if it is still missing",
  async name => {
    expect(await receive(Code[name], true)).toEqual(["retry"]);
    expect(await receive(Code[name], false)).toEqual([]);
  },
);

test("other errors fail the fetch", async () => {
  await expect(receive(Code.INVALID, true)).rejects.toThrow();
});

test("an object of a call may overflow, however many ended objects have had its slot", async () => {
  const overflows: unknown[] = [];
  const refOf = (a: number) => refAt([7, a, 0, 0, 1]);
  const internals = {
    node: {
      receive(_ref: unknown, _layout: unknown, options: SpaceOptions) {
        overflows.push(options[OVERFLOWS]);
        return Promise.reject(failure(Code.FREED, {}));
      },
    },
    pending: { isPending: () => false, stateOf: ({ a }: ObjectRef) => (a === 0 ? Code.NOT_SEALED : Code.FREED) },
    refs: { borrow: (ref: ObjectRef) => ref },
  };
  const store = { internals } as never;
  const receiver = new Receiver({ store } as never, null!, 1 << 20, new AbortController().signal, null!);
  for (let a = 0; a < 3000; a++) receiver.allowOverflow([refOf(a)]);
  for (const ref of [refOf(0), refOf(1)]) {
    const wanted = pendingFetch({ ref, remote: remoteRef(ref, { node: "home", slot: 0 }), priority: 2 });
    await receiver.receive(store, wanted, { state: "sealed", inband: 10, buffers: [] } as never, [], "home");
  }
  expect(overflows).toEqual([true, undefined]);
});
