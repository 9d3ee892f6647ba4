/** Writes the server's log to the standard error: a line per event, as text or JSON. */
export class Log {
  /** `output` gets each line with its line break. */
  constructor(
    readonly format: "text" | "json",
    readonly output: (line: string) => void = line => process.stderr.write(line),
  ) {}

  /** `details` are the event's data. Line breaks in them do not begin a new line. */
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
