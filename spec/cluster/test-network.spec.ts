import { expect, test } from "bun:test";
import { hasNamespaces, TestNetwork } from "../support/network.ts";

test.skipIf(!hasNamespaces())("the hub of a test network keeps its MAC address when hosts are added", () => {
  using network = new TestNetwork();
  const macAddress = () => {
    const { stdout } = Bun.spawnSync([...network.hub.launcher, "ip", "link", "show", "dev", "switch"]);
    return /link\/ether (\S+)/.exec(stdout.toString())![1];
  };
  const before = macAddress();
  for (let i = 0; i < 3; i++) {
    network.add();
    expect(macAddress()).toBe(before);
  }
});
