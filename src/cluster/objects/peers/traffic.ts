/** Object bytes exchanged with peers since the server started. */
export interface TrafficBytes {
  readonly sentBytes: number;
  readonly receivedBytes: number;
}

/** Counts transferred object bytes per peer. */
export class Traffic {
  readonly #nodes = new Map<string, { sentBytes: number; receivedBytes: number }>();

  addSent(node: string, bytes: number): void {
    this.#of(node).sentBytes += bytes;
  }

  addReceived(node: string, bytes: number): void {
    this.#of(node).receivedBytes += bytes;
  }

  with(node: string): TrafficBytes {
    return this.#nodes.get(node) ?? { sentBytes: 0, receivedBytes: 0 };
  }

  get total(): TrafficBytes {
    const total = { sentBytes: 0, receivedBytes: 0 };
    for (const { sentBytes, receivedBytes } of this.#nodes.values()) {
      total.sentBytes += sentBytes;
      total.receivedBytes += receivedBytes;
    }
    return total;
  }

  #of(node: string): { sentBytes: number; receivedBytes: number } {
    return this.#nodes.getOrInsert(node, { sentBytes: 0, receivedBytes: 0 });
  }
}
