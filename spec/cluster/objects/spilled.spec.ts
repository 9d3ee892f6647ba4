import { afterAll, beforeAll, describe, expect, test } from "bun:test";
import { closeSync, openSync, readdirSync, readlinkSync, statSync, writeSync } from "node:fs";
import { join } from "node:path";
import { ObjectLostError } from "../../../src/base/errors.ts";
import type { ObjectRef } from "../../../src/object/ref.ts";
import { withoutDirectory } from "../../support/directory.ts";
import { temporaryFolder } from "../../support/program.ts";
import { until } from "../../support/until.ts";
import { TestCluster, type TestNode } from "../cluster.ts";

const MIB = 2 ** 20;

function pattern(length: number): Uint8Array {
  const bytes = new Uint8Array(length);
  for (let i = 0; i < length; i++) bytes[i] = i * 7 + (i >> 12);
  return bytes;
}

describe.skipIf(withoutDirectory)("a spilled object of another node", () => {
  let disk: ReturnType<typeof temporaryFolder>;
  let cluster: TestCluster;
  let home: TestNode;
  let other: TestNode;
  beforeAll(async () => {
    disk = temporaryFolder("spilled");
    cluster = await TestCluster.start(1);
    other = cluster.nodes[0]!;
    home = await cluster.add(["--capacity", "16MiB", "--spill", disk.path]);
    await cluster.untilComplete();
  }, 60_000);
  afterAll(async () => {
    await cluster[Symbol.asyncDispose]();
    disk[Symbol.dispose]();
  });

  const spilled = <T>(value: T): ObjectRef<T> => {
    const ref = home.store.put(value, { pin: true });
    home.store.internals.maintenance.evict(ref);
    return ref;
  };
  const fetched = <T>(ref: ObjectRef<T>) => other.store.get(other.store.parse<T>(String(ref)));
  const stateOf = (ref: ObjectRef) => home.store.internals.inspector.objectInfo(ref)?.state;
  const files = () =>
    readdirSync(disk.path, { recursive: true, encoding: "utf8" })
      .filter(name => name.endsWith(".spill"))
      .map(name => join(disk.path, name));

  test("is lost if its file was modified, and none of its bytes are delivered", async () => {
    const ref = spilled(pattern(3 * MIB));
    const [path] = files() as [string];
    const file = openSync(path, "r+");
    writeSync(file, "damage", Math.min(statSync(path).size, 3 * MIB) - 100);
    closeSync(file);
    expect(await fetched(ref).catch(error => error)).toBeInstanceOf(ObjectLostError);
  });

  test("is served from its file even if leases fill its home node's store", async () => {
    const child = home.store.put("inside");
    const values = [
      "short",
      pattern(40_000),
      "long ".repeat(500_000),
      { rows: pattern(2 * MIB + 5), none: new Uint8Array(0), more: [pattern(33_001), pattern(MIB)] },
    ];
    const refs = values.map(spilled);
    const container = spilled({ child, rows: pattern(100_000) });
    using _lease = home.store.lease(home.store.put(new Uint8Array(15 * MIB)));
    for (const [i, ref] of refs.entries()) expect(await fetched(ref)).toEqual(values[i]!);
    expect(await other.store.get((await fetched(container)).child)).toBe("inside");
    expect([...refs, container].map(stateOf)).toEqual(Array(5).fill("spilled"));
    const descriptors = `/proc/${home.server.child.pid}/fd`;
    const isOpen = (fd: string) => {
      try {
        return readlinkSync(join(descriptors, fd)).endsWith(".spill");
      } catch {
        return false; // It was closed meanwhile.
      }
    };
    await until(() => !readdirSync(descriptors).some(isOpen));
  }, 60_000);

  test("can be read starting at any chunk", async () => {
    const parts = [pattern(MIB + 3), pattern(2 * MIB)];
    const file = (await home.store.internals.node.openSpilled(spilled(parts)))!;
    const read = async (from: number) => Buffer.concat(await Array.fromAsync(file.chunks(from)));
    const whole = await read(0);
    expect(whole.subarray(file.lengths[0]).equals(Buffer.concat(parts))).toBe(true);
    for (const from of [MIB, 3 * MIB]) expect((await read(from)).equals(whole.subarray(from))).toBe(true);
    await file.close();
  });
});
