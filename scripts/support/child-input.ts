import type { FileSink } from "bun";

/** Writes to a child's stdin. Ignores EPIPE: the caller detects an exited child by its missing response. */
export function writeTo(stdin: FileSink, input: string | Uint8Array): void {
  try {
    stdin.write(input);
    stdin.flush();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== "EPIPE") throw error;
  }
}
