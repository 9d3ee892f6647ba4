import { expect, test } from "bun:test";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { SMALL_STORE, TestCluster, type TestNode } from "../cluster.ts";

test.skipIf(withoutDirectory)(
  "restoring the directory from an old dump does not undo the replacements and withdrawals of a restarting node",
  async () => {
    await using cluster = await TestCluster.start(2, SMALL_STORE);
    const { directory } = cluster;
    const [a, b] = cluster.nodes as [TestNode, TestNode];
    const put = ({ store }: TestNode, name: string, value: string) =>
      store.putAsync(value, { name, pin: "name", replace: true, anywhere: true });
    const request = ({ server }: TestNode, name: string, method = "GET") =>
      server.fetch(`/v1/cluster/names/${name}`, { method });
    for (const name of ["replaced", "withdrawn"]) await put(a, name, "v1");
    await put(b, "own", "v1");
    await directory.command("SAVE");

    a.server.child.kill("SIGSTOP");
    try {
      for (const name of ["replaced", "withdrawn"]) await put(b, name, "v2");
      for (const name of ["withdrawn", "own"]) expect((await request(b, name, "DELETE")).status).toBe(204);
      await b.stop();
      await directory.kill();
      await directory.start();
    } finally {
      a.server.child.kill("SIGCONT");
    }
    for (let i = 0; i < 10; i++) await until(() => put(a, `other-${i}`, "v1").then(Boolean, () => false));
    await b.start();

    for (const node of [a, b]) {
      await until(async () => (await request(node, "replaced")).ok);
      expect(await node.connection.get("replaced", { anywhere: true })).toBe("v2");
      for (const name of ["withdrawn", "own"]) expect((await request(node, name)).status).toBe(404);
    }
  },
  60_000,
);
