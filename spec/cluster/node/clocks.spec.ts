import { expect, test } from "bun:test";
import { join } from "node:path";
import { DEFAULT_TIMEOUTS } from "../../../src/base/timeouts.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { hoursAhead, ShiftedClock } from "../../support/shifted-clock.ts";
import { until } from "../../support/until.ts";
import type { Calls } from "../clock-program.ts";
import { FAST_DEATH, pinsOf, TestCluster, type TestNode } from "../cluster.ts";
import { prefixOf } from "../renewals.ts";

const timeouts = scaled(FAST_DEATH, DEFAULT_TIMEOUTS);

/** A program of a node, in a process with this clock. It takes one call at a time. */
function startProgram(node: TestNode, clock: ShiftedClock) {
  let answer = Promise.withResolvers<unknown>();
  const script = join(import.meta.dir, "../clock-program.ts");
  const child = Bun.spawn([...clock.launcher, process.execPath, script, node.folder.path], {
    ipc: ([result]) => answer.resolve(result),
  });
  return {
    call<Name extends keyof Calls>(name: Name, ...argument: Parameters<Calls[Name]>) {
      answer = Promise.withResolvers();
      child.send([name, ...argument]);
      const ended = child.exited.then(() => Promise.reject(new Error(`the program has ended in ${name}`)));
      return Promise.race([answer.promise, ended]) as Promise<Awaited<ReturnType<Calls[Name]>>>;
    },
    async [Symbol.asyncDispose]() {
      child.kill("SIGKILL");
      await child.exited;
    },
  };
}

for (const [direction, hours] of [
  ["back", -5],
  ["forward", 5],
] as const) {
  test.skipIf(withoutDirectory).concurrent(
    `a node keeps working when the clock of its server and its program is set ${direction}`,
    async () => {
      using clock = new ShiftedClock();
      await using cluster = await TestCluster.start(1, undefined, { timeouts });
      const [other] = cluster.nodes as [TestNode];
      const shifted = await cluster.add(["--capacity", "64MiB"], { launcher: clock.launcher });
      await using program = startProgram(shifted, clock);
      const exchange = async (name: string) => {
        await other.store.putAsync("there", { name: `other ${name}`, pin: "name", anywhere: true });
        expect(await program.call("lookUp", `other ${name}`)).toBe("there");
        await program.call("publish", name);
        expect(await other.connection.get(name, { anywhere: true })).toBe(name);
      };
      // The fence changes when a node has to register again.
      const fences = async () => {
        const keys = (await cluster.directory.command("KEYS", `${prefixOf("main")}node:*`)) as string[];
        return await Promise.all(keys.sort().map(key => cluster.directory.command("HGET", key, "fence")));
      };

      // The nodes log in to each other before the change.
      await exchange("before");
      const own = other.store.put("kept");
      const kept = String(own);
      await program.call("keep", kept);
      await until(() => pinsOf(other, kept) === 1);
      own[Symbol.dispose]();
      const registered = await fences();
      const [long, short] = [await program.call("export", 600_000), await program.call("export", timeouts.nodeLifeMs)];

      clock.shift(hours);
      expect(hoursAhead(await program.call("now"))).toBe(hours);
      await exchange("after");
      // Without renewals, entries and references would end in this time.
      await Bun.sleep(timeouts.nodeLifeMs + 200);

      expect(await fences()).toEqual(registered);
      expect(pinsOf(other, kept)).toBe(1);
      expect(await program.call("get", kept)).toBe("kept");
      await until(() => pinsOf(shifted, short) === 0);
      expect(pinsOf(shifted, long)).toBe(1);
      expect(await other.store.get(other.store.parse(long))).toEqual(new Uint8Array(3_000_000).fill(7));
      expect(await other.connection.get("before", { anywhere: true })).toBe("before");

      shifted.server.child.kill("SIGTERM");
      await shifted.server.logged(" stopping ");
      const [time] = /^\S+(?=.* stopping )/m.exec(shifted.server.log)!;
      expect(hoursAhead(Date.parse(time))).toBe(hours);
    },
    60_000,
  );
}
