import { describe, expect, test } from "bun:test";
import { RedisClient } from "bun";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { join, joinAndWatch, joinFromProcess, PATIENT_MS, someNode, TIMEOUT_MS } from "./join.ts";

const VALUE = "x".repeat(20_000);

/** Writes more than fits, as another application would. */
async function fill({ url }: DirectoryServer, ...options: string[]): Promise<void> {
  const client = new RedisClient(url);
  const write = () => client.send("SET", [crypto.randomUUID(), VALUE, ...options]).catch(() => undefined);
  for (let i = 0; i < 200; i++) await write();
  client.close();
}

describe.skipIf(withoutDirectory).concurrent("a Redis that another client fills", () => {
  test("noeviction: nodes reconnect, restart and leave, and keep their names and copies", async () => {
    await using server = await startDirectory("--maxmemory", "4mb");
    let returns = 0;
    await using a = await joinAndWatch(server.url);
    const node = someNode({ name: "b" });
    const b = await join(server.url, { node, onReturned: () => returns++ });
    await b.publish("name", "ref");
    b.addCopies(["1"]);
    await fill(server);
    // Closing connections frees memory, which must not be what lets the nodes back in.
    await server.command("CONFIG", "SET", "maxmemory", "2mb");
    await expect(server.command("SET", "more", "1")).rejects.toThrow("OOM");
    await server.command("CLIENT", "KILL", "TYPE", "normal");
    await until(() => returns > 0 && a.isAvailable);
    b.update({ state: "draining" });
    await until(() => a.node(node.id)?.state === "draining");
    await b.close({ restartGraceMs: PATIENT_MS });
    const after = await join(server.url, { node: { ...node, epoch: "the-next-server" } });
    after.addCopies(["1"]);
    expect(await a.lookUp("name")).toBe("ref");
    expect(await a.holders("1")).toHaveLength(1);
    await after.close();
    await until(() => a.events.includes("left b"));
    expect(a.events).not.toContain("died b");
  });

  const cases = [
    ["volatile-ttl", "EX", "3600"],
    ["volatile-ttl"],
    ["volatile-lru", "EX", "3600"],
    ["allkeys-lru"],
    ["allkeys-random"],
    ["allkeys-lfu"],
    ["volatile-lfu"],
    ["volatile-random", "EX", "3600"],
  ];
  for (const [policy, ...expiry] of cases) {
    test(`${policy}, with keys that ${expiry.length > 0 ? "" : "never "}expire: no node dies or loses a name`, async () => {
      await using server = await startDirectory("--maxmemory", "4mb", "--maxmemory-policy", policy!);
      const lost: string[] = [];
      await using a = await joinAndWatch(server.url);
      await using b = await joinAndWatch(server.url, { onNameLost: name => lost.push(name) });
      await b.publish("name", "of b");
      await until(() => a.nodes().length === 2);
      const end = performance.now() + 2 * TIMEOUT_MS;
      const attempts = async () => {
        for (; performance.now() < end; await Bun.sleep(20)) {
          const code = await a.publish("name", "of a").catch(error => error.code);
          expect(code).toMatch(/NAME_TAKEN|DIRECTORY_UNAVAILABLE/);
        }
      };
      const filling = async () => {
        for (; performance.now() < end; await Bun.sleep(300)) await fill(server, ...expiry);
        expect(await server.command("INFO", "stats")).not.toContain("evicted_keys:0\r");
        await server.command("CONFIG", "SET", "maxmemory", "0");
      };
      await Promise.all([attempts(), filling()]);
      await until(() => a.isAvailable && b.isAvailable);
      expect(await a.lookUp("name")).toBe("of b");
      expect([a.events, b.events, lost]).toEqual([["joined a node"], ["joined a node"], []]);
    });
  }

  test("a node learns that its names were taken, even if the notice is evicted before it reads it", async () => {
    await using server = await startDirectory();
    await using a = await join(server.url, { timeoutMs: PATIENT_MS });
    const names = ["first", "second"];
    const publish = `
      for (const name of ${JSON.stringify(names)}) await directory.publish(name, "of b");
      setInterval(() => directory.publishedNames.length === 0 && process.exit(0), 10);`;
    using b = await joinFromProcess(server, publish, PATIENT_MS);
    b.child.kill("SIGSTOP");
    await a.publish("first", "of a", { replace: true });
    expect(await server.command("DEL", `${a.prefix}lost:${b.node.id}`)).toBe(1);
    // A later notice creates the list again.
    await a.publish("second", "of a", { replace: true });
    b.child.kill("SIGCONT");
    await until(() => b.child.exitCode === 0);
    for (const name of names) expect(await a.lookUp(name)).toBe("of a");
  });

  test("a node whose keys are evicted at once says what to do", async () => {
    await using server = await startDirectory("--maxmemory-policy", "volatile-ttl");
    const { promise, resolve } = Promise.withResolvers<Error>();
    await using _node = await join(server.url, {
      onContact: event => event.type === "unreachable" && resolve(event.cause),
    });
    await server.command("CONFIG", "SET", "maxmemory", "1");
    expect((await promise).message).toContain("raise its maxmemory");
  });
});
