import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { AbortedError, BadNameError, NameTakenError } from "../../../src/base/errors.ts";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { NAME_POLL_MS } from "../../../src/cluster/timeouts.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { holdTimers } from "../../support/held-timers.ts";
import { until } from "../../support/until.ts";
import { join } from "./join.ts";

describe.skipIf(withoutDirectory)("names", () => {
  let server: DirectoryServer;
  let a: Directory;
  let b: Directory;
  const lost: string[] = [];

  beforeAll(async () => {
    server = await startDirectory();
    a = await join(server.url, { onNameLost: name => lost.push(name) });
    b = await join(server.url);
  });
  afterAll(async () => {
    await a.close();
    await b.close();
    const left = await server.command("KEYS", "*");
    // A failed check would leave the server running.
    await server[Symbol.asyncDispose]();
    expect(left).toEqual([]);
  });

  test("every node finds a published name until its publisher withdraws it", async () => {
    const [name, ref] = ["größe/€ 1 😀", "plasmid:1@2/3"];
    expect(await b.lookUp(name)).toBeUndefined();
    await a.publish(name, ref);
    expect(await b.lookUp(name)).toBe(ref);
    expect(await a.lookUp(name)).toBe(ref);
    expect(await b.unpublish(name)).toBe(false);
    expect(await b.lookUp(name)).toBe(ref);
    expect(await a.unpublish(name)).toBe(true);
    expect(await b.lookUp(name)).toBeUndefined();
  });

  test("exactly one of many concurrent publishers gets the name", async () => {
    const nodes = await Promise.all(Array.from({ length: 8 }, () => join(server.url)));
    const results = await Promise.allSettled(nodes.map((node, i) => node.publish("leader", `ref ${i}`)));
    const winners = results.flatMap(({ status }, i) => (status === "fulfilled" ? [i] : []));
    const errors = results.flatMap(result => (result.status === "rejected" ? [result.reason] : []));
    expect(winners).toHaveLength(1);
    expect(errors.every(error => error instanceof NameTakenError)).toBe(true);
    expect(await a.lookUp("leader")).toBe(`ref ${winners[0]}`);
    await Promise.all(nodes.map(node => node.close()));
    expect(await a.lookUp("leader")).toBeUndefined();
  });

  test("the same ref can be published again, but another ref needs the replace option", async () => {
    await a.publish("model", "one");
    await a.publish("model", "one");
    await expect(a.publish("model", "two")).rejects.toThrow(NameTakenError);
    await a.publish("model", "two", { replace: true });
    expect(await b.lookUp("model")).toBe("two");
  });

  test("a node is notified when another node replaces its name", async () => {
    await a.publish("current", "of a");
    await b.publish("current", "of b", { replace: true });
    expect(await a.lookUp("current")).toBe("of b");
    await until(() => lost.includes("current"));
    expect(await a.unpublish("current")).toBe(false);
    expect(await a.lookUp("current")).toBe("of b");
  });

  test("a waiter gets the ref as soon as a node publishes the name", async () => {
    // In a new directory a lookup is retried for a while, which would find the name too.
    expect(await b.lookUp("later")).toBeUndefined();
    // Without the poll, only the notification can end the wait.
    using _timers = holdTimers(NAME_POLL_MS);
    const waiting = b.waitFor("later");
    await Bun.sleep(100);
    await a.publish("later", "ref");
    expect(await waiting).toBe("ref");
    expect(await b.waitFor("later")).toBe("ref");
  });

  test("a waiter finds the name even if it misses the notification", async () => {
    const waiting = b.waitFor("silent");
    await Bun.sleep(100);
    await server.command("CLIENT", "KILL", "TYPE", "pubsub");
    await a.publish("silent", "ref");
    expect(await waiting).toBe("ref");
  });

  test("an aborted signal ends the wait for a name", async () => {
    const reason = new Error("enough");
    const controller = new AbortController();
    const waiting = b.waitFor("never", controller.signal);
    setTimeout(() => controller.abort(reason), 50);
    const error = await waiting.catch(error => error);
    expect(error).toBeInstanceOf(AbortedError);
    expect(error.cause).toBe(reason);
    await expect(b.waitFor("never", AbortSignal.abort())).rejects.toThrow(AbortedError);
  });

  test("an invalid name is refused", async () => {
    for (const name of ["", `plasmid:${"0".repeat(32)}@1`, "x".repeat(600), "\ud800"]) {
      await expect(a.publish(name, "ref")).rejects.toThrow(BadNameError);
      await expect(a.lookUp(name)).rejects.toThrow(BadNameError);
    }
  });
});
