import { afterAll, beforeAll, describe, expect, setSystemTime, test } from "bun:test";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { PATIENT_MS, patiently } from "./join.ts";
import { Replicated } from "./replicated.ts";

describe.skipIf(withoutDirectory)("a failover to a replica that lacks writes", () => {
  let server: DirectoryServer;
  let clusters = 0;
  beforeAll(async () => {
    server = await startDirectory();
  });
  afterAll(() => server[Symbol.asyncDispose]());

  /** Two nodes and a replica, in which `a` has "name". `a` is cut off, so it hears nothing of what follows. */
  async function scene() {
    const redis = new Replicated(server, `scene-${clusters++}`);
    const stack = new AsyncDisposableStack();
    const events: string[] = [];
    const join: Replicated["join"] = async (digit, options) => {
      const directory = await redis.join(digit, {
        onNameLost: name => events.push(`${digit} lost ${name}`),
        onMembership: event => event.type === "left" && events.push(`${event.node.id[0]} ${event.reason}`),
        ...options,
      });
      return stack.use(directory);
    };
    const [a, b] = [await join("a"), await join("b")];
    await a.publish("name", "v1");
    await redis.settle(a, b);
    await redis.cutOff(a);
    const replica = await redis.replicate();
    /** `a` reconnects first, and writes more than the replica has missed. */
    const failOver = async (...others: Directory[]) => {
      await redis.cutOff(...others);
      await redis.promote(replica);
      await redis.reconnect(a);
      for (let i = 0; i < 20; i++) await patiently(() => a.publish(`other ${i}`, "ref"));
    };
    const expectName = async (ref: string | undefined, ...nodes: Directory[]) => {
      await redis.reconnect(...nodes);
      await redis.settle(...nodes);
      for (const node of nodes) expect([await node.lookUp("name"), await node.lookUp("other 7")]).toEqual([ref, "ref"]);
    };
    return {
      redis,
      a,
      b,
      replica,
      events,
      join,
      failOver,
      expectName,
      [Symbol.asyncDispose]: () => stack.disposeAsync(),
    };
  }

  test.concurrent("does not undo a replace, and a reader that waits for a change gets it", async () => {
    await using s = await scene();
    await s.b.publish("name", "v2", { replace: true });
    await s.failOver(s.b);
    const changed = patiently(() => s.a.waitFor("name", undefined, "v1"));
    await s.expectName("v2", s.a, s.b);
    expect(await changed).toBe("v2");
    expect(s.events).toEqual(["a lost name"]);
  });

  test.concurrent("does not return a stale binding while the node with the newer one reconnects", async () => {
    await using s = await scene();
    const reader = await s.join("c");
    await s.redis.settle(s.b, reader);
    const replica = await s.redis.replicate();
    await s.b.publish("name", "v2", { replace: true });
    expect(await reader.lookUp("name")).toBe("v2");
    await s.redis.cutOff(s.b, reader);
    await s.redis.promote(replica);
    await s.redis.reconnect(s.a);
    await s.a.publish("other", "ref");
    await s.redis.reconnect(reader);
    const [found] = await Promise.all([patiently(() => reader.lookUp("name")), s.redis.reconnect(s.b)]);
    expect(found).toBe("v2");
  });

  test.concurrent("does not bring back a name that was replaced and withdrawn", async () => {
    await using s = await scene();
    await s.b.publish("name", "v2", { replace: true });
    await s.b.unpublish("name");
    await s.failOver(s.b);
    await s.expectName(undefined, s.a, s.b);
    expect(s.events).toEqual(["a lost name"]);
  });

  test.concurrent("does not let a withdrawn name's former node republish it by reconnecting last", async () => {
    await using s = await scene();
    await s.b.publish("name", "v2", { replace: true });
    await s.b.unpublish("name");
    await s.redis.cutOff(s.b);
    await s.redis.promote(s.replica);
    await s.redis.reconnect(s.b, s.a);
    expect(s.a.publishedNames).toEqual([]);
  });

  test.concurrent("keeps a withdrawal although its server restarts meanwhile", async () => {
    await using s = await scene();
    await s.b.publish("name", "v2", { replace: true });
    await s.b.unpublish("name");
    await s.b.close({ restartGraceMs: PATIENT_MS });
    await s.failOver();
    await s.expectName(undefined, s.a, await s.join("b", { names: s.b.publishedNames, history: s.b.nameHistory }));
  });

  test.concurrent.each(["v1", "v3"])("lets a later replace with %s win on a node that missed 100 writes", async ref => {
    await using s = await scene();
    for (let i = 0; i < 100; i++) await s.b.publish("name", `v2.${i}`, { replace: true });
    await s.failOver(s.b);
    await s.a.publish("name", ref, { replace: true });
    await s.expectName(ref, s.a, s.b);
    expect(s.events).toEqual(["b lost name"]);
  });

  test.concurrent("does not stop a server that is missing from the replica", async () => {
    await using s = await scene();
    await s.b.close({ restartGraceMs: PATIENT_MS });
    const next = await s.join("b");
    await s.failOver(next);
    await s.expectName("v1", s.a, next);
  });

  test.concurrent("does not treat nodes that are missing from the replica as dead", async () => {
    await using s = await scene();
    const [c, d] = [await s.join("c"), await s.join("d")];
    await s.failOver(s.b, c, d);
    await s.expectName("v1", s.a, d, c, s.b);
    expect(s.events).toEqual([]);
  });

  test.concurrent("is noticed by an idle node whose connection stays open", async () => {
    await using s = await scene();
    await s.b.publish("name", "v2", { replace: true });
    // It is as if the writes of another node had raised the version again.
    await s.redis.promote(s.replica, { head: (await s.redis.head())! });
    await until(async () => String(await server.command("HGET", `${s.b.prefix}cluster`, "name:name")).endsWith(" v2"));
  });

  test("is not affected by clock skew between the nodes", async () => {
    await using s = await scene();
    setSystemTime(Date.now() + 5 * 3_600_000);
    const c = await s.join("c").finally(() => setSystemTime());
    for (let i = 0; i < 100; i++) await c.publish("name", `v2.${i}`, { replace: true });
    await s.failOver(s.b, c);
    await s.a.publish("name", "v3", { replace: true });
    await s.expectName("v3", s.a, c, s.b);
  });
});
