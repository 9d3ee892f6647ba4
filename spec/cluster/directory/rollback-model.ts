import { expect } from "bun:test";
import { NameTakenError } from "../../../src/base/errors.ts";
import type { Directory } from "../../../src/cluster/directory/directory.ts";
import type { Random } from "../../support/random.ts";
import { until } from "../../support/until.ts";
import { patiently } from "./join.ts";
import type { Replicated } from "./replicated.ts";

const NAMES = ["x", "y", "z"];

/** A failover takes longer than a node's view of the cluster clock is behind, even on a busy machine. */
const FAILOVER_MS = 400;

/** A publish that takes this long is probably waiting for the nodes that are away. */
const BLOCKED_MS = 300;

/** How long the last writes may take to arrive before a difference counts. */
const ARRIVAL_MS = 10_000;

const GRACE_MS = 600_000;

interface Node {
  readonly digit: string;
  directory: Directory;
  state: "connected" | "cut off" | "stopped";
  readonly copies: Set<string>;
}

/**
 * Runs random operations on three nodes, one at a time, and knows the last acknowledged binding of each name. Whenever
 * all nodes are back, each must find exactly those.
 */
export class RollbackModel implements AsyncDisposable {
  readonly #redis: Replicated;
  readonly #random: Random;
  readonly #nodes: Node[] = [];
  readonly #newest = new Map<string, { node: Node; ref: string }>();
  readonly #replicas: string[] = [];
  readonly #departures: string[] = [];
  readonly #log: string[] = [];
  /** Whether the directory is known to be up to date. */
  #isCurrent = true;

  private constructor(redis: Replicated, random: Random) {
    this.#redis = redis;
    this.#random = random;
  }

  static async start(redis: Replicated, random: Random): Promise<RollbackModel> {
    const model = new RollbackModel(redis, random);
    for (const digit of "abc")
      model.#nodes.push({ digit, directory: await model.#join(digit), state: "connected", copies: new Set() });
    await model.#check();
    return model;
  }

  async round(): Promise<void> {
    await this.#steps(6);
    if (this.#random(4) === 0) await this.#crash();
    for (let rollbacks = 1 + this.#random(2); rollbacks > 0; rollbacks--) {
      this.#replicas.push(await this.#redis.replicate());
      this.#log.push(`replica ${this.#replicas.length - 1}`);
      // The hard case is a node that has seen nothing which the replica lacks, and then writes before the others.
      const unaware = this.#random(4) === 0 ? undefined : this.#pick(this.#nodes);
      if (unaware !== undefined) await this.#cutOff(unaware);
      await this.#steps(
        10,
        this.#nodes.filter(node => node !== unaware),
      );
      await this.#rollBack(unaware);
      if (unaware !== undefined) await this.#publish(unaware, this.#pick(NAMES), true);
      await this.#steps(3);
    }
    await this.#check();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#nodes.map(({ directory }) => directory.close()));
  }

  #pick<T>(items: readonly T[]): T {
    return items[this.#random(items.length)]!;
  }

  async #steps(max: number, nodes = this.#nodes): Promise<void> {
    for (let count = this.#random(max); count > 0; count--) {
      const [node, name, action] = [this.#pick(nodes), this.#pick(NAMES), this.#random(20)];
      const holder = this.#newest.get(name)?.node;
      if (action < 5) await this.#publish(node, name, true);
      else if (action < 8) await this.#publish(node, name, true).then(() => this.#withdraw(node, name));
      else if (action < 10) await this.#publish(node, name, false);
      else if (action < 13) await this.#withdraw(holder ?? node, name);
      else if (action < 14) await this.#withdraw(node, name);
      else if (action < 15) await this.#drain(name, node);
      else if (action < 16) this.#toggleCopy(node, name);
      else if (action < 18) await this.#cutOff(node);
      else if (action < 19) await this.#stop(node);
      else await this.#stop(node).then(() => this.#bringBack(node));
    }
  }

  async #publish(node: Node, name: string, replace: boolean, ref = `ref ${this.#log.length}`): Promise<void> {
    await this.#bringBack(node);
    this.#log.push(`${node.digit} ${replace ? "replaces" : "publishes"} ${name}: ${ref}`);
    const publishing = patiently(() => node.directory.publish(name, ref, { replace })).then(
      () => undefined,
      error => error,
    );
    if (await Promise.race([publishing.then(() => false), Bun.sleep(BLOCKED_MS).then(() => true)]))
      await this.#bringAllBack();
    const error = await publishing;
    if (error !== undefined && (replace || !(error instanceof NameTakenError))) throw error;
    if (this.#isCurrent && !replace) expect(error !== undefined, this.#trace).toBe(this.#newest.has(name));
    if (error === undefined) this.#newest.set(name, { node, ref });
    else this.#log.push("it is taken");
  }

  async #withdraw(node: Node, name: string): Promise<void> {
    if (node.state === "stopped") await this.#bringBack(node);
    this.#log.push(`${node.digit} withdraws ${name}`);
    await node.directory.unpublish(name);
    this.#isCurrent &&= node.state === "connected";
    if (this.#newest.get(name)?.node === node) this.#newest.delete(name);
  }

  /** As in a drain, another node binds the name to the same object, and then its former node withdraws it. */
  async #drain(name: string, heir: Node): Promise<void> {
    const binding = this.#newest.get(name);
    if (binding === undefined) return;
    await this.#publish(heir, name, true, binding.ref);
    if (binding.node !== heir) await this.#withdraw(binding.node, name);
  }

  #toggleCopy({ digit, directory, copies, state }: Node, id: string): void {
    if (state === "stopped") return;
    this.#log.push(`${digit} ${copies.has(id) ? "drops" : "adds"} copy ${id}`);
    if (copies.delete(id)) directory.dropCopies([id]);
    else directory.addCopies(copies.add(id));
  }

  async #cutOff(node: Node): Promise<void> {
    if (node.state !== "connected") return;
    this.#log.push(`${node.digit} is cut off`);
    node.state = "cut off";
    await this.#redis.cutOff(node.directory);
  }

  async #stop(node: Node): Promise<void> {
    if (node.state !== "connected") return;
    this.#log.push(`${node.digit} stops`);
    node.state = "stopped";
    await node.directory.close({ restartGraceMs: GRACE_MS });
  }

  /** A server that crashes passes nothing on, so its successor depends on a directory that is up to date. */
  async #crash(): Promise<void> {
    await this.#check();
    const node = this.#pick(this.#nodes);
    await this.#stop(node);
    this.#log.push(`${node.digit} starts without saved names`);
    await this.#start(node, undefined);
  }

  async #rollBack(first: Node | undefined): Promise<void> {
    const keepsConnections = this.#random(3) === 0;
    if (!keepsConnections) for (const node of this.#nodes) await this.#cutOff(node);
    const age = this.#pick([0, 0, 0, 0, 1, 2, Number.POSITIVE_INFINITY]);
    const replica = this.#replicas[this.#replicas.length - 1 - age];
    const aheadMs = first?.state !== "cut off" || keepsConnections ? 0 : this.#pick([0, 0, 20_000, -3_600_000]);
    this.#log.push(`rollback to ${replica ?? "nothing"}, whose clock is ${aheadMs} ms ahead`);
    this.#isCurrent = false;
    await Bun.sleep(FAILOVER_MS);
    await this.#redis.promote(replica, { aheadMs });
    // A new server has only Redis's clock to go by, until a running node has corrected it.
    if (first !== undefined) await this.#bringBack(first);
  }

  async #bringBack(node: Node): Promise<void> {
    if (node.state === "connected") return;
    this.#log.push(`${node.digit} ${node.state === "stopped" ? "starts" : "reconnects"}`);
    if (node.state === "stopped") return await this.#start(node, node.directory);
    await this.#redis.reconnect(node.directory);
    node.state = "connected";
  }

  async #bringAllBack(): Promise<void> {
    const first = this.#random(this.#nodes.length);
    for (const node of [...this.#nodes.slice(first), ...this.#nodes]) await this.#bringBack(node);
  }

  async #start(node: Node, previous: Directory | undefined): Promise<void> {
    node.directory = await this.#join(node.digit, previous);
    node.directory.addCopies(node.copies);
    node.state = "connected";
  }

  #join(digit: string, previous?: Directory): Promise<Directory> {
    return patiently(() =>
      this.#redis.join(digit, {
        names: previous?.publishedNames,
        history: previous?.nameHistory,
        onMembership: event => event.type === "left" && event.reason === "died" && this.#departures.push(event.node.id),
      }),
    );
  }

  async #check(): Promise<void> {
    await this.#bringAllBack();
    await this.#redis.settle(...this.#nodes.map(({ directory }) => directory));
    const expected = this.#nodes.map(node => ({
      held: NAMES.filter(name => this.#newest.get(name)?.node === node),
      refs: NAMES.map(name => this.#newest.get(name)?.ref),
      copies: NAMES.map(id => this.#nodes.filter(({ copies }) => copies.has(id)).length),
      members: this.#nodes.length,
    }));
    const view = async ({ directory }: Node) => ({
      held: directory.publishedNames.map(({ name }) => name).sort(),
      refs: await Promise.all(NAMES.map(name => directory.lookUp(name))),
      copies: await Promise.all(NAMES.map(async id => (await directory.holders(id)).length)),
      members: directory.nodes().length,
    });
    let found: unknown;
    const end = performance.now() + ARRIVAL_MS;
    await until(async () => {
      found = await Promise.all(this.#nodes.map(view)).catch(error => error);
      return Bun.deepEquals(found, expected) || performance.now() > end;
    });
    expect(found, this.#trace).toEqual(expected);
    expect(this.#departures, this.#trace).toEqual([]);
    this.#log.push("checked");
    this.#isCurrent = true;
  }

  get #trace(): string {
    return this.#log.join("\n");
  }
}
