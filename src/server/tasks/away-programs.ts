import type { NodeService } from "../../cluster/node/node-service.ts";
import { NodeUnavailableError } from "../../errors.ts";
import { TaskPath } from "./task-messages.ts";

/** The programs of this node whose tasks other nodes have got. Those nodes end the named actors of a program when they hear of its end. */
export class AwayPrograms {
  readonly #node: NodeService;
  readonly #epoch: string;
  /** The host's numbers for them, by node. */
  readonly #programs = new Map<string, Set<number>>();

  constructor(node: NodeService, epoch: string) {
    this.#node = node;
    this.#epoch = epoch;
  }

  add(node: string, program: number): void {
    this.#programs.set(node, (this.#programs.get(node) ?? new Set<number>()).add(program));
  }

  /** Tells the nodes which programs have ended. */
  update(living: ReadonlySet<string>, hasEnded: (program: number) => boolean): void {
    for (const [node, programs] of this.#programs) {
      const parts = [...programs].filter(hasEnded);
      for (const program of parts) programs.delete(program);
      if (!living.has(node)) this.#programs.delete(node);
      else if (parts.length > 0) void this.#tell(node, parts);
    }
  }

  async #tell(node: string, parts: readonly number[]): Promise<void> {
    try {
      await this.#node.ask(node, TaskPath.ENDED, { epoch: this.#epoch, parts });
    } catch (error) {
      // A node of an earlier release refuses the message each time.
      if (error instanceof NodeUnavailableError) for (const program of parts) this.add(node, program);
    }
  }
}
