import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import type { Timeouts } from "../../src/base/timeouts.ts";
import type { ObjectRef } from "../../src/index.ts";
import { type ConnectedPool, Pool } from "../../src/tasks/index.ts";
import { temporaryFolder } from "../support/program.ts";
import { until } from "../support/until.ts";
import { FAST_DEATH, PATIENT, TestCluster, type TestNode } from "./cluster.ts";
import type { Note } from "./lineage-tasks.ts";

export type Block = ObjectRef<Uint8Array>;

export const WORKER = ["--capacity", "16MiB", "--workers", "1", "--modules", join(root, "spec"), "--allow-code"];
/** A death is noticed within seconds, but a busy machine does not cause one. */
export const TIMEOUTS = { ...PATIENT, nodeLifeMs: 4000, nodeGoneMs: FAST_DEATH.nodeGoneMs };

/** A cluster whose first node is the program's. */
export class Scene implements AsyncDisposable {
  readonly folder = temporaryFolder("lineage");
  readonly #timeouts: Timeouts;
  cluster!: TestCluster;
  pool!: ConnectedPool;

  constructor(timeouts = TIMEOUTS) {
    this.#timeouts = timeouts;
  }

  async start(...options: (readonly string[])[]): Promise<TestNode[]> {
    this.cluster = await TestCluster.start(0, [], { timeouts: this.#timeouts });
    const nodes = await Promise.all(options.map((own, i) => this.cluster.add([...own, "--node-name", `n${i}`])));
    await this.cluster.untilComplete();
    this.pool = await Pool.connect("main", { directory: nodes[0]!.folder.path, code: true });
    return nodes;
  }

  note(label: string): Note {
    return { file: join(this.folder.path, "runs"), label };
  }

  runsOf(label: string): number {
    const { file } = this.note(label);
    return existsSync(file)
      ? readFileSync(file, "utf8")
          .split("\n")
          .filter(line => line === label).length
      : 0;
  }

  /** Puts a block on a node, and returns a ref for the program. */
  putOn({ store }: TestNode, value = 0): Block {
    return this.pool.store.parse(String(store.put(new Uint8Array(1000).fill(value), { pin: true })));
  }

  async untilIdle(): Promise<void> {
    await until(() => this.pool.progress().waiting + this.pool.progress().running === 0);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.pool?.close();
    await this.cluster?.[Symbol.asyncDispose]();
    this.folder[Symbol.dispose]();
  }
}
