import { describe, expect, test } from "bun:test";
import { DirectoryUnavailableError } from "../../../src/base/errors.ts";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { DIRECTORY_RETRY_MS, KEY_SPARE_MS } from "../../../src/cluster/timeouts.ts";
import { useClock } from "../../../src/runtime/time/clock.ts";
import { DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { hoursAhead, ShiftedClock } from "../../support/shifted-clock.ts";
import { SimulatedClock } from "../../support/simulated-clock.ts";
import { until } from "../../support/until.ts";
import { prefixOf } from "../renewals.ts";
import { join, joinFromProcess, RENEWAL_MS, renewalsUntil, someNode, TIMEOUT_MS } from "./join.ts";

/** All calls that need the directory. */
const calls: Record<string, (directory: Directory) => Promise<unknown>> = {
  publish: directory => directory.publish("new", "ref"),
  lookUp: directory => directory.lookUp("name"),
  waitFor: directory => directory.waitFor("nothing"),
  holders: directory => directory.holders("1"),
};

const outages: Record<
  string,
  [begin: (server: DirectoryServer) => unknown, end: (server: DirectoryServer) => unknown]
> = {
  killed: [server => server.kill(), server => server.start()],
  frozen: [server => server.freeze(), server => server.resume()],
};

describe.skipIf(withoutDirectory).concurrent("failures of the directory", () => {
  for (const [outage, [begin, end]] of Object.entries(outages)) {
    test(`${outage}: calls fail after 2 s, no node is declared dead, and all entries return`, async () => {
      await using server = await startDirectory();
      const left: unknown[] = [];
      await using a = await join(server.url, { onLeft: node => left.push(node) });
      await using b = await join(server.url);
      await b.publish("name", "ref");
      b.addCopies(["1"]);
      await until(() => a.nodes().length === 2);
      await begin(server);
      const start = performance.now();
      for (const [name, call] of Object.entries(calls)) {
        const error = await call(a).catch((error: unknown) => error);
        expect([name, error instanceof DirectoryUnavailableError]).toEqual([name, true]);
      }
      expect(performance.now() - start).toBeLessThan(3500);
      expect(a.isAvailable).toBe(false);
      b.addCopies(["2"]);
      expect(await b.unpublish("nothing")).toBe(false);
      await Bun.sleep(TIMEOUT_MS + 2 * RENEWAL_MS); // All heartbeats expire.
      expect(a.nodes()).toHaveLength(2);
      await end(server);
      // Counts rounds instead of time, because they stand still while this process or Redis does.
      for (let rounds = 0; !(a.isAvailable && b.isAvailable); rounds++) {
        expect(rounds * DIRECTORY_RETRY_MS).toBeLessThan(1000);
        await Bun.sleep(DIRECTORY_RETRY_MS);
        await server.command("PING");
      }
      expect(await a.lookUp("name")).toBe("ref");
      // The failed call may have reached the directory, but it has no effect.
      expect(await a.lookUp("new")).toBeUndefined();
      expect(await a.holders("1")).toHaveLength(1);
      expect(await a.holders("2")).toHaveLength(1);
      await Bun.sleep(TIMEOUT_MS + 2 * RENEWAL_MS);
      expect(a.nodes()).toHaveLength(2);
      expect(left).toEqual([]);
    });
  }

  test("frozen until only some entries expire: other nodes' names count as neither missing nor free", async () => {
    await using server = await startDirectory();
    await using early = await join(server.url);
    await early.publish("name", "ref");
    // The entry of the second node lives half a renewal longer.
    const heartbeat = `${prefixOf("tests")}lease:${early.nodes()[0]!.id}`;
    const lifeOf = async () => ((await server.command("PTTL", heartbeat)) as number) - KEY_SPARE_MS;
    await until(async () => (await lifeOf()) < TIMEOUT_MS - 500);
    const leftMs = await lifeOf();
    await using late = await join(server.url);
    server.freeze();
    await Bun.sleep(leftMs - 1000);
    const calls = [late.lookUp("name"), late.publish("name", "other")];
    const outcomes = Promise.all(calls.map(call => call.catch((error: unknown) => error)));
    await Bun.sleep(1100);
    server.resume();
    const [found, published] = await outcomes;
    if (!(found instanceof DirectoryUnavailableError)) expect(found).toBe("ref");
    expect(published).toBeInstanceOf(Error);
    await until(() => late.isAvailable);
    expect(await late.lookUp("name")).toBe("ref");
  });

  for (const [name, call] of Object.entries(calls)) {
    test(`${name} survives a restart of the directory during the call`, async () => {
      await using server = await startDirectory();
      const restart = await server.prepareRestart();
      await using a = await join(server.url);
      await using b = await join(server.url);
      await b.publish("name", "ref");
      server.freeze();
      const reply = call(a);
      await Bun.sleep(50);
      await restart();
      if (name === "waitFor") await b.publish("nothing", "found");
      expect(await reply).toEqual({ publish: true, lookUp: "ref", waitFor: "found", holders: [] }[name]!);
      expect(await b.lookUp("new")).toBe(name === "publish" ? "ref" : undefined);
    });
  }

  test("emptied: all entries return with the next renewal", async () => {
    await using server = await startDirectory();
    const left: unknown[] = [];
    await using a = await join(server.url, { onLeft: node => left.push(node) });
    await using b = await join(server.url);
    const names = Array.from({ length: 1200 }, (_, i) => `name ${i}`);
    await Promise.all(names.map(name => b.publish(name, `ref of ${name}`)));
    b.addCopies(names);
    await until(() => a.nodes().length === 2);
    await until(async () => (await a.holders(names.at(-1)!)).length === 1);
    await server.command("FLUSHALL");
    const [found, taken] = await Promise.all([
      a.lookUp(names[7]!),
      a.publish(names[8]!, "another").catch(error => error.code),
    ]);
    expect([found, taken]).toEqual(["ref of name 7", "ERR_PLASMID_NAME_TAKEN"]);
    const isRestored = async () => (await a.holders(names.at(-1)!)).length === 1;
    expect(await renewalsUntil(server, b.nodes()[0]!, isRestored)).toBeLessThanOrEqual(1);
    expect((await Promise.all(names.map(name => a.lookUp(name)))).every((ref, i) => ref === `ref of name ${i}`)).toBe(
      true,
    );
    expect(a.nodes()).toHaveLength(2);
    expect(left).toEqual([]);
  });

  test("emptied after a replacement: the later publisher keeps the name", async () => {
    await using server = await startDirectory();
    const lost: string[] = [];
    await using a = await join(server.url, { onNameLost: name => lost.push(name) });
    await using b = await join(server.url);
    await a.publish("name", "old");
    await b.publish("name", "new", { replace: true });
    await server.command("FLUSHALL");
    expect(await a.lookUp("name")).toBeOneOf(["old", "new"]);
    await until(() => lost.length === 1);
    expect(await a.lookUp("name")).toBe("new");
    await b.unpublish("name");
    await server.command("FLUSHALL");
    expect(await a.lookUp("name")).toBeUndefined();
  });

  test("restarted from an older copy of its data: only current entries remain", async () => {
    await using server = await startDirectory();
    const lost: string[] = [];
    await using a = await join(server.url, { onNameLost: name => lost.push(name) });
    await using b = await join(server.url);
    const node = someNode();
    const before = await join(server.url, { node });
    for (const name of ["replaced", "ended", "kept"]) await a.publish(name, "old");
    a.addCopies(["1"]);
    await until(async () => (await b.holders("1")).length === 1);
    await server.command("SAVE");
    await b.publish("replaced", "new", { replace: true });
    await a.unpublish("ended");
    a.dropCopies(["1"]);
    await until(async () => (await b.holders("1")).length === 0);
    await using after = await join(server.url, { node: { ...node, epoch: "0123456789abcdef" } });
    expect(await before.lookUp("kept").catch(error => error.code)).toBe("ERR_PLASMID_NODE_UNAVAILABLE");
    await server.kill();
    await server.start();
    await until(() => a.isAvailable && b.isAvailable && after.isAvailable);
    const found = async () => Promise.all(["replaced", "ended", "kept"].map(name => after.lookUp(name)));
    await until(async () => (await found())[0] === "new");
    expect(await found()).toEqual(["new", undefined, "old"]);
    expect(await b.holders("1")).toEqual([]);
    expect(lost).toEqual(["replaced"]);
    await until(() => a.nodes().length === 3);
  });

  for (const [direction, hours] of [
    ["back", -5],
    ["forward", 5],
  ] as const) {
    test(`its clock is set ${direction}: live nodes keep their names, and a dead node loses them`, async () => {
      using clock = new ShiftedClock();
      await using server = new DirectoryServer(clock.launcher);
      await server.start();
      const left: string[] = [];
      await using a = await join(server.url, { onLeft: node => left.push(node.id) });
      await using b = await join(server.url);
      await b.publish("name", "ref");
      using dead = await joinFromProcess(server, 'await directory.publish("taken", "of the dead");');
      await until(() => a.nodes().length === 3);
      dead.child.kill("SIGKILL");
      await dead.child.exited;

      clock.shift(hours);
      const [seconds] = (await server.command("TIME")) as [string];
      expect(hoursAhead(Number(seconds) * 1000)).toBe(hours);
      await until(() => left.length > 0);
      expect(left).toEqual([dead.node.id]);
      await a.publish("taken", "of the living");
      expect(await a.lookUp("name")).toBe("ref");
    });
  }
});

// Not concurrent, because it replaces the clock.
test.skipIf(withoutDirectory)("a node cannot join an unavailable directory", async () => {
  await using server = await startDirectory();
  await server.kill();
  expect(await join(server.url).catch(error => error)).toBeInstanceOf(DirectoryUnavailableError);
  await server.start();
  server.freeze();
  const clock = new SimulatedClock();
  using _clock = useClock(clock);
  const joining = join(server.url).catch(error => error);
  await until(() => clock.timerCount > 0);
  await clock.advance(2400);
  expect(await joining).toBeInstanceOf(DirectoryUnavailableError);
});
