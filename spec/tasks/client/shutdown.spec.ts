import { expect, test } from "bun:test";
import type { OpenStreams } from "../../../src/tasks/client/open-streams.ts";
import { type Closable, Shutdown } from "../../../src/tasks/client/shutdown.ts";
import { cleanUpAfterEach, freshStore } from "../../store/fresh.ts";

cleanUpAfterEach();

test("close counts a deferred call that is sent while the server answers", async () => {
  const store = freshStore();
  const calls = { sent: 2, deferred: 3 };
  const streams = { size: 0, read: [] } as unknown as OpenStreams;
  const shutdown = new Shutdown({ streams, deferredCount: () => calls.deferred, abort() {} });
  const pool: Closable = {
    store: () => store,
    isIdle: () => false,
    stop() {},
    async countCalls(max) {
      const count = Math.min(calls.sent, max);
      await Bun.sleep(0);
      if (max > 1) Object.assign(calls, { sent: 5, deferred: 0 });
      return count;
    },
  };
  await expect(shutdown.close(pool, { timeout: 1 })).rejects.toMatchObject({ count: 5 });
});
