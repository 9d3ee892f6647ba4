import type { Job } from "./job.ts";

/** Turns a row of `PackedCalls` into a job. Returns undefined if the call was already removed. */
export type Unpack = (row: number) => Job | undefined;

/** A FIFO of jobs. Dequeued entries are cleared, because a job keeps its arguments and results alive. */
class JobList {
  readonly #unpack: Unpack;
  /** The queued jobs. A number is the row of a call that is still in `PackedCalls`. */
  #jobs: (Job | number | undefined)[] = [];
  #head = 0;

  constructor(unpack: Unpack) {
    this.#unpack = unpack;
  }

  get length(): number {
    return this.#jobs.length - this.#head;
  }

  add(job: Job | number): void {
    this.#jobs.push(job);
  }

  /** Removes and returns the first job that matches. */
  takeFirst(matches: (job: Job | number) => boolean): Job | undefined {
    for (let i = this.#head; i < this.#jobs.length; i++) {
      const entry = this.#jobs[i];
      if (entry === undefined || !matches(entry)) continue;
      const job = this.#jobAt(i);
      this.#jobs[i] = undefined;
      if (job !== undefined) return job;
    }
    return undefined;
  }

  unpackAll(): void {
    for (let i = this.#head; i < this.#jobs.length; i++) this.#jobAt(i);
  }

  #jobAt(i: number): Job | undefined {
    const job = this.#jobs[i];
    if (typeof job !== "number") return job;
    const unpacked = this.#unpack(job);
    this.#jobs[i] = unpacked;
    return unpacked;
  }

  addFirst(job: Job): void {
    if (this.#head > 0) this.#jobs[--this.#head] = job;
    else this.#jobs.unshift(job);
  }

  get first(): Job | undefined {
    while (this.#head < this.#jobs.length && this.#jobAt(this.#head) === undefined) this.#head++;
    return this.#jobs[this.#head] as Job | undefined;
  }

  removeFirst(): void {
    this.#jobs[this.#head++] = undefined;
    if (this.#head < 1024 || this.#head * 2 < this.#jobs.length) return;
    this.#jobs = this.#jobs.slice(this.#head);
    this.#head = 0;
  }

  remove(job: Job): void {
    // Jobs are usually cancelled in submission order, so the search is short.
    if (this.first === job) this.removeFirst();
    else this.#jobs[this.#jobs.indexOf(job, this.#head)] = undefined;
  }
}

/**
 * A queue of one client's jobs with the same requirements. Subtasks go first: starting more top-level jobs would only
 * add more tasks that wait for their subtasks.
 */
export class Lane {
  readonly #nested: JobList;
  readonly others: JobList;

  constructor(unpack: Unpack) {
    this.#nested = new JobList(unpack);
    this.others = new JobList(unpack);
  }

  listFor(job: Job): JobList {
    return job.parent === undefined ? this.others : this.#nested;
  }

  get first(): Job | undefined {
    return this.#nested.first ?? this.others.first;
  }

  takeFirst(matches: (job: Job | number) => boolean): Job | undefined {
    return this.#nested.takeFirst(matches) ?? this.others.takeFirst(matches);
  }

  removeFirst(): void {
    if (this.#nested.first === undefined) this.others.removeFirst();
    else this.#nested.removeFirst();
  }
}
