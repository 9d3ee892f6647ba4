import type { FileSink } from "bun";

/** Writes to a child's standard input. A child that has ended is no error here: its missing response tells. */
export function writeTo(stdin: FileSink, input: string | Uint8Array): void {
  try {
    stdin.write(input);
    stdin.flush();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EPIPE") throw error;
  }
}
