import { join } from "node:path";
import { buildDirectory } from "../run/build-directory.ts";

const tcp = join(buildDirectory, "perf_tcp");

/** The transfer baseline: a C server that sends `bytes` bytes on each connection, and a C client that receives them. */
export class RawStream implements Disposable {
  readonly #bytes: number;
  readonly #sender: Bun.Subprocess<"ignore", "pipe", "inherit">;
  readonly #port: string;

  private constructor(bytes: number, sender: Bun.Subprocess<"ignore", "pipe", "inherit">, port: string) {
    this.#bytes = bytes;
    this.#sender = sender;
    this.#port = port;
  }

  static async start(bytes: number): Promise<RawStream> {
    const sender = Bun.spawn([tcp, "serve", String(bytes)], { stdio: ["ignore", "pipe", "inherit"] });
    const { value } = await sender.stdout.getReader().read();
    return new RawStream(bytes, sender, new TextDecoder().decode(value).trim());
  }

  /** Runs one transfer, and returns its time in ns, excluding process startup. */
  async receive(): Promise<number> {
    const receiver = Bun.spawn([tcp, "transfer", this.#port, "0", "g"], { stdio: ["ignore", "pipe", "inherit"] });
    const [ns, received] = (await receiver.stdout.text()).trim().split(" ").map(Number);
    if (received !== this.#bytes) throw new Error(`perf_tcp received ${received} bytes instead of ${this.#bytes}`);
    return ns!;
  }

  [Symbol.dispose](): void {
    this.#sender.kill();
  }
}
