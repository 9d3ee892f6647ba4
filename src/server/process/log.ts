import { printable, printableLines } from "../../base/text/printable.ts";

/** Worker output is dropped while more than this many characters are waiting to be written to the log. */
const MAX_BACKLOG = 16 * 2 ** 20;

type Stream = "stdout" | "stderr";
type Output = (text: string, stream: Stream, onWritten?: () => void) => void;

/** The server's log: one line per event on stderr, as text or JSON. Control characters are escaped. */
export class Log {
  readonly #backlog = { stdout: 0, stderr: 0 };
  readonly #dropped = { stdout: 0, stderr: 0 };

  /** `output` receives whole lines, including their newlines. */
  constructor(
    readonly format: "text" | "json",
    readonly output: Output = (text, stream, onWritten) => process[stream].write(text, onWritten),
  ) {}

  /** Whether any worker output is still waiting for the log's reader. */
  get hasBacklog(): boolean {
    return this.#backlog.stdout + this.#backlog.stderr > 0;
  }

  write(event: string, details: Record<string, unknown> = {}): void {
    const time = new Date().toISOString();
    if (this.format === "json") {
      this.output(`${printable(JSON.stringify({ time, event, ...details }))}\n`, "stderr");
      return;
    }
    const fields = Object.entries(details).map(
      ([key, value]) => ` ${key}=${typeof value === "number" ? value : JSON.stringify(value)}`,
    );
    this.output(`${printable(`${time} ${event}${fields.join("")}`)}\n`, "stderr");
  }

  /** Logs a worker's or actor's output to the stream it was printed on, in a form that can't forge a server event. */
  relay(pid: number, stream: Stream, lines: readonly string[]): void {
    if (this.#backlog[stream] > MAX_BACKLOG) {
      this.#dropped[stream] += lines.length;
      return;
    }
    const time = new Date().toISOString();
    // A worker can print millions of short lines, so they are formatted together.
    const isJson = this.format === "json";
    const fields = JSON.stringify({ time, event: "worker output", pid, stream }).slice(0, -1);
    const [start, end] = isJson ? [`${fields},"text":`, "}\n"] : [`${time} worker ${pid}: `, "\n"];
    const texts = isJson ? lines.map(line => JSON.stringify(line)) : lines;
    const entries = printableLines(start + texts.join(end + start) + end);
    const { length } = entries;
    this.#backlog[stream] += length;
    this.output(entries, stream, () => {
      this.#backlog[stream] -= length;
      if (this.#dropped[stream] > 0) this.write("worker output dropped", { stream, lines: this.#dropped[stream] });
      this.#dropped[stream] = 0;
    });
  }
}
