import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { formatNodes } from "../../../src/cli/shared/cluster-server.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { PATIENT, SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";

describe.skipIf(withoutDirectory)("the servers of a cluster", () => {
  let cluster: TestCluster;
  let a: TestNode;
  let b: TestNode;
  beforeAll(async () => {
    cluster = await TestCluster.start(1, SMALL_STORE, { timeouts: PATIENT });
    [a] = cluster.nodes as [TestNode];
    b = await cluster.add([...SMALL_STORE, "--node-name", "b", "--node-timeout", "2s"]);
  }, 60_000);
  afterAll(() => cluster[Symbol.asyncDispose]());

  async function expectLogged({ server }: TestNode, text: string): Promise<void> {
    await server.logged(text);
    expect(server.log).toContain(text);
  }

  test("log a node that joins, is paused for longer than its --node-timeout, and returns", async () => {
    await expectLogged(a, 'node joined name="b"');
    b.server.child.kill("SIGSTOP");
    await expectLogged(a, 'node died name="b"');
    b.server.child.kill("SIGCONT");
    await expectLogged(b, "expelled from the cluster");
    await expectLogged(b, "rejoined the cluster");
    expect(b.server.log).not.toContain("node died");
    await cluster.untilComplete();
  }, 60_000);

  test("show a restarting node, whose names survive even if Redis restarts meanwhile", async () => {
    await b.store.putAsync("value", { name: "name", pin: "name", anywhere: true });
    b.server.child.kill("SIGTERM");
    await b.server.child.exited;
    await expectLogged(a, 'node restarting name="b"');
    expect(formatNodes(await a.connection.nodes())).toMatch(/STATE\n.* active\n.* restarting/);

    await cluster.directory.kill();
    await expectLogged(a, "directory unreachable reason=");
    await cluster.directory.start();
    await expectLogged(a, "directory reachable again");
    expect(a.server.log.match(/directory unreachable/g)).toHaveLength(1);

    await b.start();
    await expectLogged(a, 'node restarted name="b"');
    expect(await a.connection.get<string>("name", { anywhere: true })).toBe("value");
    expect(b.store.find("plasmid/published-names/main")).toBeUndefined();
    // The adopted name still ends with its object.
    b.store.free("name");
    await until(async () => (await a.server.fetch("/v1/cluster/names?name=name")).status === 404);
  }, 60_000);
});
