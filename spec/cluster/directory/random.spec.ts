import { expect, test } from "bun:test";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import { type DirectoryServer, startDirectory, withoutDirectory } from "../../support/directory.ts";
import { scaled } from "../../support/long.ts";
import { randomFrom, SEED } from "../../support/random.ts";
import { until } from "../../support/until.ts";
import { join, PATIENT_MS, someNode } from "./join.ts";
import { Replicated } from "./replicated.ts";
import { RollbackModel } from "./rollback-model.ts";

const RUN_MS = scaled(6000, 20_000);
const NAMES = Array.from({ length: 12 }, (_, i) => `name ${i}`);

/** Returns the same sequence of numbers for the same seed (mulberry32). */
function randomNumbers(seed: number): (limit: number) => number {
  let state = seed;
  return limit => {
    state = (state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(state ^ (state >>> 15), 1 | state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return ((mixed ^ (mixed >>> 14)) >>> 0) % limit;
  };
}

/** A node that remembers what it should have in the directory. */
class ModelNode {
  directory!: Directory;
  readonly names = new Map<string, string>();
  readonly copies = new Set<string>();
  /** The nodes that this node considered dead. */
  readonly left: string[] = [];
  #refs = 0;

  constructor(readonly id: string) {}

  async join(url: string): Promise<void> {
    const { names, id } = this;
    this.directory = await join(url, {
      node: someNode({ id }),
      timeoutMs: PATIENT_MS,
      names: this.directory?.publishedNames,
      history: this.directory?.nameHistory,
      onNameLost: name => names.delete(name),
      onMembership: event => event.type === "left" && event.reason !== "restarted" && this.left.push(event.node.id),
    });
  }

  /** Replaces the node's server. The new one has the same names, except those that others have replaced meanwhile. */
  async restart(url: string): Promise<void> {
    await this.directory.close({ restartGraceMs: PATIENT_MS });
    await until(() =>
      this.join(url).then(
        () => true,
        () => false,
      ),
    );
    const adopted = this.directory.adoptedNames;
    for (const name of this.names.keys()) if (!adopted.has(name)) this.names.delete(name);
    this.directory.addCopies(this.copies);
  }

  async step(choose: (limit: number) => number): Promise<void> {
    const name = NAMES[choose(NAMES.length)]!;
    const action = choose(10);
    if (action < 5) {
      const ref = `${this.id}/${this.#refs++}`;
      await this.directory.publish(name, ref, { replace: action < 2 });
      this.names.set(name, ref);
    } else if (action < 7) {
      this.names.delete(name);
      await this.directory.unpublish(name);
    } else if (action < 9) {
      this.copies.add(name);
      this.directory.addCopies([name]);
    } else {
      this.copies.delete(name);
      this.directory.dropCopies([name]);
    }
  }
}

const disturbances: ((server: DirectoryServer, ms: number) => Promise<unknown>)[] = [
  server => server.command("FLUSHALL"),
  // Redis evicts keys one by one.
  async (server, ms) => {
    const keys = (await server.command("KEYS", "*")) as string[];
    for (const [i, key] of keys.sort().entries()) if ((ms >> (i % 11)) & 1) await server.command("DEL", key);
  },
  async (server, ms) => {
    await server.command("CONFIG", "SET", "maxmemory", "1");
    await server.command("CLIENT", "KILL", "TYPE", "normal");
    await Bun.sleep(ms / 4);
    await server.command("CONFIG", "SET", "maxmemory", "0");
  },
  server => server.command("CLIENT", "KILL", "TYPE", "normal"),
  async (server, ms) => {
    await server.kill();
    await Bun.sleep(ms);
    await server.start();
  },
  async (server, ms) => {
    server.freeze();
    await Bun.sleep(ms);
    server.resume();
  },
];

/** Waits until each node has renewed its entry, and the others have received it with a renewal of their own. */
async function untilRenewed(nodes: readonly ModelNode[], used: number): Promise<void> {
  for (const { directory } of nodes) directory.update({ used });
  await until(() => nodes.every(({ directory }) => directory.nodes().every(node => node.used === used)));
}

test
  .skipIf(withoutDirectory)
  .concurrent(
    `the directory has exactly its nodes' entries after random failures (PLASMID_TEST_SEED=${SEED})`,
    async () => {
      const choose = randomNumbers(SEED);
      await using server = await startDirectory();
      const nodes = ["a", "b", "c", "d"].map(digit => new ModelNode(digit.repeat(16)));
      for (const node of nodes) await node.join(server.url);
      const end = performance.now() + RUN_MS;
      const work = nodes.map(async node => {
        while (performance.now() < end) {
          await node.step(choose).catch(error => expect(error.code).toMatch(/NAME_TAKEN|DIRECTORY_UNAVAILABLE/));
          if (choose(150) === 0) await node.restart(server.url);
          await Bun.sleep(choose(20));
        }
      });
      while (performance.now() < end) {
        await disturbances[choose(disturbances.length)]!(server, choose(3500));
        await Bun.sleep(choose(1500));
      }
      await Promise.all(work);

      const expected = () =>
        NAMES.map(name => nodes.map(node => node.names.get(name)).filter(ref => ref !== undefined));
      const found = (directory: Directory) => Promise.all(NAMES.map(name => directory.lookUp(name)));
      await until(() =>
        nodes.every(({ directory }) => directory.isAvailable && directory.nodes().length === nodes.length),
      );
      // Lost names and changes of copies arrive with the next renewal.
      for (const used of [1, 2]) await untilRenewed(nodes, used);
      expect(nodes[0]!.directory.nodes().map(({ state }) => state)).toEqual(nodes.map(() => "active"));
      for (const { directory, left } of nodes) {
        expect(left).toEqual([]);
        const refs = (await found(directory)).map(ref => (ref === undefined ? [] : [ref]));
        expect(refs).toEqual(expected());
      }
      for (const name of NAMES) {
        const holders = (await nodes[0]!.directory.holders(name)).map(({ id }) => id).sort();
        expect(holders).toEqual(nodes.filter(node => node.copies.has(name)).map(({ id }) => id));
      }
      await Promise.all(nodes.map(({ directory }) => directory.close()));
      expect(await server.command("KEYS", "*")).toEqual([]);
    },
  );

test.skipIf(withoutDirectory).concurrent(
  `the newest binding of each name survives random rollbacks and restarts (PLASMID_TEST_SEED=${SEED})`,
  async () => {
    await using server = await startDirectory();
    const failures: unknown[] = [];
    const run = async (i: number) => {
      await using model = await RollbackModel.start(new Replicated(server, `model-${i}`), randomFrom(SEED + i * 7919));
      for (let round = 0; round < scaled(2, 8) && failures.length === 0; round++) await model.round();
    };
    // A model mostly waits for its nodes to reconnect.
    await Promise.all(Array.from({ length: scaled(8, 16) }, (_, i) => run(i).catch(error => failures.push(error))));
    if (failures.length > 0) throw failures[0];
  },
  280_000,
);
