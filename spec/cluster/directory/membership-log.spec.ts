import { expect, test } from "bun:test";
import { MembershipLog } from "../../../src/cluster/directory/membership-log.ts";
import type { ClusterNode } from "../../../src/cluster/directory/node.ts";

const TIMEOUT_MS = 10_000;
const nodeOf = (id: string, name: string, address: string, since: number) =>
  ({ id, name, address, state: "active", tasks: { since } }) as ClusterNode;

test("a node that is back before its death is noticed is not listed as dead", () => {
  const log = new MembershipLog(() => undefined);
  log.membership({ type: "left", reason: "died", node: nodeOf("1", "gpu", "http://a", 0) });
  const { diedAt } = log.deadNodes([], TIMEOUT_MS)[0]!;
  const countBeside = (name: string, address: string, msBefore: number) =>
    log.deadNodes([nodeOf("2", name, address, diedAt - msBefore)], TIMEOUT_MS).length;
  expect(countBeside("gpu", "http://b", TIMEOUT_MS / 2)).toBe(0);
  expect(countBeside("renamed", "http://a", TIMEOUT_MS / 2)).toBe(0);
  expect(countBeside("gpu", "http://b", 2 * TIMEOUT_MS)).toBe(1);
  expect(countBeside("other", "http://b", TIMEOUT_MS / 2)).toBe(1);
});
