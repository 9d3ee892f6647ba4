import { expect, test } from "bun:test";
import { EACH, Project, RUNTIMES } from "../automatic/project.ts";

const project = new Project({});

const PROGRAM = `
  import { decode, encode } from "plasmid-store/codec";
  import { SharedList } from "plasmid-store/collections";
  const used = () => globalThis.Bun ? (Bun.gc(true), process.getBuiltinModule("bun:jsc").heapStats().heapSize) : (gc(), process.memoryUsage().heapUsed);
  const fields = (count, prefix) => Object.fromEntries(Array.from({ length: count }, (_, k) => [prefix + k, "a text that has the number " + k]));
  const kept = new Array(5000).fill(null), bytesOfEach = {};
  function measure(name, read) {
    for (let i = 0; i < kept.length; i++) kept[i] = read();
    // The first collection may leave other garbage to the second.
    const before = Math.min(used(), used());
    kept.fill(null);
    bytesOfEach[name] = (before - used()) / kept.length;
  }
  for (const [length, count] of [[17, 10], [24, 40], [64, 80]]) {
    const id = "x".repeat(length), [head, tail] = [fields(count / 2, "a"), fields(count / 2, "b")];
    const first = { token: id, ...head, ...tail };
    const [atStart, inside, list] = [encode(first), encode({ ...head, user: { userId: id }, ...tail }), SharedList.from([first, first])];
    measure([length, count, "at the start"], () => decode(atStart).token);
    measure([length, count, "inside"], () => decode(inside).user.userId);
    measure([length, count, "in a collection"], () => list.at(1).token);
  }
  await print(Object.entries(bytesOfEach));`;

test.each(EACH)(
  "on %s, the id of a record retains at most 300 bytes",
  async runtime => {
    const command = runtime === "node" ? [...RUNTIMES.node, "--expose-gc"] : runtime;
    const sizes: [string, number][] = await project.run(command, PROGRAM);
    expect(sizes).toHaveLength(9);
    expect(sizes.filter(([, bytes]) => !(bytes > 20 && bytes <= 300))).toEqual([]);
  },
  120_000,
);
