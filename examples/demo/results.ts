/** The demo's results and measurements, collected by run.ts for report.ts. */
import type { Interval } from "./bootstrap.ts";
import type { About } from "./flights.ts";
import type { Memory } from "./memory.ts";
import type { NodesReport } from "./nodes.ts";
import type { Answers, Question } from "./questions.ts";
import type { RecordReader } from "./records.ts";
import type { Transfer } from "./transfer.ts";

export interface Results {
  about: About;
  answers: Answers;
  columnBytes: number;
  largeBytes: number;
  interval: Interval;
  times: Times;
  /** Undefined if stores cannot be shared between processes, so that the whole demo ran in one. */
  processes: Processes | undefined;
  checks: Check[];
}

export type Check = readonly [what: string, holds: boolean];

/** The measurements that need several processes. */
export interface Processes {
  members: Member[];
  transfers: [name: string, rounds: Transfer[]][];
  maps: [name: string, reader: RecordReader][];
  /** The results of the two-node transfer. Undefined if neither Redis nor Valkey is installed. */
  nodes: NodesReport | undefined;
}

/** The durations of the demo's steps, in milliseconds. */
export interface Times {
  read: number;
  put: number;
  wake: number;
  ticks: number[];
  open: number;
  get: number[];
  getAgain: number[];
  answers: [question: Question, ms: number][];
  build: number;
  seal: number;
  /** Time from the start of the large object's seal until the waiting process woke up. */
  largeWake: number;
  largeRead: number;
}

/** The memory usage of one process, measured while it was using the flights. */
export interface Member {
  name: string;
  pid: number;
  memory: Memory;
  /** The memory that the process would need for private copies of the data it reads. */
  copyBytes: number;
}
