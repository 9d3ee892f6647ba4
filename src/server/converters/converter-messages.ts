import type { IncomingHttpHeaders } from "node:http";

/** The first argument that makes `plasmid` run as a converter. The second is the PID of its server. */
export const CONVERTER_FLAG = "--converter";

/** The exit code of a converter that has reached its memory limit. */
export const OVER_LIMIT_EXIT_CODE = 77;

/** A request for a converter process. Its body follows on the process's stdin. */
export interface Job {
  readonly kind: "put" | "checkArrow" | "removeEntries" | "render";
  readonly settings: {
    directory?: string;
    checksum?: boolean;
    maxBody: number;
    maxExpansion: number;
    allowClasses?: boolean;
  };
  readonly store: string;
  /** The name or ref of the object. */
  readonly name: string;
  readonly request: { method?: string; headers: IncomingHttpHeaders };
  readonly query: string;
  readonly bodyBytes: number;
}

/** Sent before the reply, if a job has to wait for other processes, as it does in a full store. */
export const WAITING = "waiting";

/** A converter's answer. `outputBytes` bytes follow on its stdout. */
export interface Reply {
  readonly result?: unknown;
  readonly error?: { status: number; code: string; message: string };
  readonly outputBytes: number;
  /** Whether the process has grown, and should exit to return its memory to the system. */
  readonly isSpent: boolean;
}

export interface Converted {
  readonly result: unknown;
  readonly output: Uint8Array;
}
