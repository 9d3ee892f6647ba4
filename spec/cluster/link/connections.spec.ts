import { expect, test } from "bun:test";
import { readFileSync } from "node:fs";
import { withoutDirectory } from "../../support/directory.ts";
import { until } from "../../support/until.ts";
import { PATIENT, pinsOf, TestCluster, type TestNode } from "../cluster.ts";

const ESTABLISHED = "01";

/** The number of open connections to a node's TCP port. */
function connectionsTo({ server }: TestNode): number {
  const port = Number(/127\.0\.0\.1:(\d+)/.exec(server.log)![1]);
  const rows = readFileSync("/proc/net/tcp", "utf8").split("\n").slice(1, -1);
  return rows
    .map(row => row.trim().split(/\s+/))
    .filter(([, local, , state]) => Number.parseInt(local!.slice(-4), 16) === port && state === ESTABLISHED).length;
}

test.skipIf(withoutDirectory)(
  "a busy pair of nodes shares one connection for messages, and idle nodes have none",
  async () => {
    await using cluster = await TestCluster.start(3, ["--capacity", "64MiB"], {
      timeouts: { ...PATIENT, idleLinkMs: 500 },
    });
    const [home, reader] = cluster.nodes as [TestNode, TestNode];
    const untilIdle = () => until(() => cluster.nodes.every(node => connectionsTo(node) === 0));
    const share = <T>(value: T) => reader.store.parse<T>(String(home.store.put(value, { pin: true })));
    await untilIdle();
    const small = Array.from({ length: 5000 }, (_, i) => share(i));
    expect(await reader.store.get(small)).toHaveLength(small.length);
    expect(connectionsTo(home)).toBeLessThanOrEqual(1);
    const large = share(new Uint8Array(1 << 20));
    expect(await reader.store.get(large)).toHaveLength(1 << 20);
    expect(connectionsTo(home)).toBeLessThanOrEqual(2);
    // Refs need no connection to keep their objects.
    await untilIdle();
    expect([pinsOf(home, String(small[0])), pinsOf(home, String(large))]).toEqual([2, 2]);
    expect(await reader.store.get(share(new Uint8Array(1 << 20)))).toHaveLength(1 << 20);
  },
  60_000,
);
