/** The server's log: one line per event on stderr, as text or JSON. */
export class Log {
  /** `output` receives each line, including its newline. */
  constructor(
    readonly format: "text" | "json",
    readonly output: (line: string) => void = line => process.stderr.write(line),
  ) {}

  /** Logs an event as one line. Newlines in `details` are escaped. */
  write(event: string, details: Record<string, unknown> = {}): void {
    const time = new Date().toISOString();
    if (this.format === "json") {
      this.output(`${JSON.stringify({ time, event, ...details })}\n`);
      return;
    }
    const fields = Object.entries(details).map(
      ([key, value]) => ` ${key}=${typeof value === "number" ? value : JSON.stringify(value)}`,
    );
    this.output(`${time} ${event}${fields.join("")}\n`);
  }
}
