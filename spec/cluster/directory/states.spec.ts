import { describe, expect, test } from "bun:test";
import { DirectoryUnavailableError, NameTakenError } from "../../../src/base/errors.ts";
import { startDirectory, withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { prefixOf } from "../renewals.ts";
import { join, joinAndWatch, joinFromProcess, PATIENT_MS, someNode } from "./join.ts";

const NEXT_EPOCH = "the-next-server";

describe.skipIf(withoutDirectory).concurrent("the states of a node", () => {
  test("the others see a node drain, announce its tasks and leave", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url);
    const node = someNode({ name: "b" });
    const b = await join(server.url, { node });
    b.update({ state: "draining" });
    await until(() => a.node(node.id)?.state === "draining");
    b.update({ tasks: { slots: 2 } });
    await until(() => Bun.deepEquals(a.node(node.id)?.tasks, { slots: 2 }));
    await b.close();
    await until(() => a.nodes().length === 1);
    expect(a.events).toEqual(["joined b", "changed b", "changed b", "left b"]);
  });

  test("a restarting node keeps its names and copies but not its actors, and its next server adopts them", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url);
    const node = someNode({ name: "b" });
    const before = await join(server.url, { node });
    for (const name of ["kept", "replaced"]) await before.publish(name, "of b");
    await before.reserveActor("actor");
    before.addCopies(["kept", "evicted"]);
    await until(async () => (await a.holders("evicted")).length === 1);
    await before.close({ restartGraceMs: PATIENT_MS });

    await until(() => a.node(node.id)?.state === "restarting");
    expect(await a.lookUp("kept")).toBe("of b");
    await expect(a.publish("kept", "of a")).rejects.toThrow(NameTakenError);
    await a.publish("replaced", "of a", { replace: true });
    await a.unpublish("replaced");
    expect(await a.nodeOfActor("actor")).toBeUndefined();
    expect((await a.holders("kept")).map(({ state }) => state)).toEqual(["restarting"]);

    await using after = await join(server.url, { node: { ...node, epoch: NEXT_EPOCH }, names: before.publishedNames });
    after.addCopies(["kept"]);
    expect([...after.adoptedNames]).toEqual([["kept", "of b"]]);
    await until(async () => (await a.holders("evicted")).length === 0);
    expect(await a.holders("kept")).toHaveLength(1);
    await until(() => a.node(node.id)?.state === "active");
    expect(a.events).toEqual(["joined b", "changed b", "restarted b", "joined b"]);
    expect(await after.unpublish("kept")).toBe(true);
    expect(await a.lookUp("kept")).toBeUndefined();
  });

  test("the next server also adopts the names of one that crashed", async () => {
    await using server = await startDirectory();
    const code = `await directory.publish("name", "ref"); await directory.reserveActor("actor");`;
    using crashed = await joinFromProcess(server, code, PATIENT_MS);
    crashed.child.kill("SIGKILL");
    await using after = await join(server.url, { node: { ...crashed.node, epoch: NEXT_EPOCH } });
    expect([...after.adoptedNames]).toEqual([["name", "ref"]]);
    expect(await after.nodeOfActor("actor")).toBeUndefined();
  });

  test("the next server does not adopt a name whose publication has timed out", async () => {
    await using server = await startDirectory();
    const node = someNode();
    const before = await join(server.url, { node, timeoutMs: PATIENT_MS });
    await before.publish("kept", "ref");
    server.freeze();
    await expect(before.publish("late", "ref")).rejects.toThrow(DirectoryUnavailableError);
    // On an open connection, the removal would follow the publication.
    await until(() => !before.isAvailable);
    await before.close({ restartGraceMs: PATIENT_MS });
    server.resume();
    const passedOn = { names: before.publishedNames, history: before.nameHistory };
    await using after = await join(server.url, { node: { ...node, epoch: NEXT_EPOCH }, ...passedOn });
    expect([[...after.adoptedNames.keys()], await after.lookUp("late")]).toEqual([["kept"], undefined]);
  });

  test("a node that does not return within its grace period loses its names", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url);
    const b = await join(server.url, { node: someNode({ name: "b" }) });
    await b.publish("name", "of b");
    await b.close({ restartGraceMs: 500 });
    await until(() => a.events.includes("died b"));
    await a.publish("name", "of a");
  });

  test("if Redis loses its data during a restart, nobody can take the node's names", async () => {
    await using server = await startDirectory();
    await using a = await joinAndWatch(server.url);
    const node = someNode({ name: "b" });
    const before = await join(server.url, { node });
    await before.publish("name", "of b");
    await before.close({ restartGraceMs: PATIENT_MS });
    await until(() => a.node(node.id)?.state === "restarting");
    await server.command("FLUSHALL");
    const outcomes = Promise.all([a.lookUp("name"), a.publish("name", "of a").catch(error => error.code)]);
    await until(async () =>
      ((await server.command("HGET", `${prefixOf("tests")}cluster`, "head")) as string)?.includes('"new":false'),
    );
    await using _after = await join(server.url, { node: { ...node, epoch: NEXT_EPOCH }, names: before.publishedNames });
    expect(await outcomes).toEqual(["of b", "ERR_PLASMID_NAME_TAKEN"]);
    expect(a.events).not.toContain("died b");
  });

  test("a node announces its restart although Redis is restarting too", async () => {
    await using server = await startDirectory();
    const restart = await server.prepareRestart();
    await using a = await join(server.url);
    const node = someNode();
    const b = await join(server.url, { node, timeoutMs: PATIENT_MS });
    await server.kill();
    await until(() => !b.isAvailable);
    await Promise.all([b.close({ restartGraceMs: PATIENT_MS }), restart()]);
    await until(() => a.node(node.id)?.state === "restarting");
  });

  test("after data loss, names do not wait for a restarting node that has none", async () => {
    await using server = await startDirectory();
    await using a = await join(server.url);
    await (await join(server.url)).close({ restartGraceMs: PATIENT_MS });
    await until(() => a.nodes()[1]?.state === "restarting");
    await server.command("FLUSHALL");
    await a.publish("name", "ref");
    expect(a.nodes()).toHaveLength(2);
  });
});
