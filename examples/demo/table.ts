/** Formats rows as aligned lines. `align` has one letter per column: l (left) or r (right). */
export function formatTable(rows: string[][], align: string): string[] {
  const widths = [...align].map((_, column) => Math.max(0, ...rows.map(row => Bun.stringWidth(row[column] ?? ""))));
  return rows.map(row =>
    widths
      .map((width, column) => {
        const cell = row[column] ?? "";
        const space = " ".repeat(width - Bun.stringWidth(cell));
        return align[column] === "r" ? space + cell : cell + space;
      })
      .join("   ")
      .trimEnd(),
  );
}

/** Formats a bold heading with indented lines below it. */
export function section(title: string, lines: string[]): string {
  return [paint(1, title), ...lines.map(line => (line ? `  ${line}` : "")), ""].join("\n");
}

export function dim(text: string): string {
  return paint(2, text);
}

/** Draws values as a line of blocks, one per value. A value that is not a number becomes a dot. */
export function sparkline(values: number[]): string {
  const known = values.filter(value => !Number.isNaN(value));
  const min = Math.min(...known);
  const step = (Math.max(...known) - min) / 7 || 1;
  const block = (value: number) => "▁▂▃▄▅▆▇█"[Math.round((value - min) / step)]!;
  return values.map(value => (Number.isNaN(value) ? "·" : block(value))).join("");
}

export function formatTime(ms: number): string {
  if (ms < 0.995) return `${significant(ms * 1000)} µs`;
  return ms < 995 ? `${significant(ms)} ms` : `${significant(ms / 1000)} s`;
}

export function formatBytes(bytes: number): string {
  return bytes < 1e9 ? `${significant(bytes / 1e6)} MB` : `${significant(bytes / 1e9)} GB`;
}

export function formatCount(count: number): string {
  return count.toLocaleString("en");
}

/** Formats minutes with an explicit sign, such as `+3.5 min`. */
export function formatMinutes(minutes: number): string {
  return `${minutes < 0 ? "−" : "+"}${Math.abs(minutes).toFixed(1)} min`;
}

function significant(value: number): string {
  return Math.abs(value) < 9.95 ? value.toFixed(1) : Math.round(value).toString();
}

function paint(code: number, text: string): string {
  return text && process.stdout.isTTY && !process.env.NO_COLOR ? `\x1b[${code}m${text}\x1b[0m` : text;
}
