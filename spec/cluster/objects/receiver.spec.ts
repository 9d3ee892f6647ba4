/** Races that real nodes hit too rarely: the object changes state between a refused allocation and the check after it. */

import { expect, test } from "bun:test";
import { Receiver } from "../../../src/cluster/objects/fetching/receiver.ts";
import { pendingFetch } from "../../../src/cluster/objects/fetching/sources.ts";
import { Code } from "../../../src/native/code.ts";
import { failure } from "../../../src/native/failure.ts";
import { NO_REF } from "../../../src/object/ref.ts";
import { remoteRef } from "../../../src/store/remote/remote-refs.ts";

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
