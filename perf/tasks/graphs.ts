/** Common shapes of task graphs, and the time that a scheduler without overhead takes for them. */

/** A task that takes `ms`, and starts after its inputs. */
export interface GraphTask {
  readonly ms: number;
  readonly inputs: readonly GraphTask[];
}

type Add = (ms: number, ...inputs: GraphTask[]) => GraphTask;

/** Adds the tasks of a graph for a number of workers. */
type Shape = (add: Add, workers: number) => unknown;

const list = <T>(length: number, create: () => T) => Array.from({ length }, create);

export const SHAPES: Readonly<Record<string, Shape>> = {
  "independent tasks": (add, workers) => list(8 * workers, () => add(40)),
  "fan-out": (add, workers) => {
    const data = add(100);
    list(4 * workers, () => add(50, data));
  },
  diamonds: (add, workers) => {
    let last = add(30);
    for (let round = 0; round < 5; round++) last = add(10, ...list(workers, () => add(50, last)));
  },
  shuffle: (add, workers) => {
    const maps = list(workers, () => add(100));
    list(2 * workers, () => add(100, ...maps));
  },
  pipelines: (add, workers) => list(2 * workers, () => add(50, add(50, add(50)))),
  "short, then long": (add, workers) => {
    list(200 * workers, () => add(0));
    list(2 * workers, () => add(150));
  },
  stencil: (add, workers) => {
    let row = list(workers, () => add(30));
    for (let step = 0; step < 10; step++) row = row.map((_, i) => add(30, ...row.slice(Math.max(0, i - 1), i + 2)));
  },
};

/** Returns the tasks of a graph in the order of their submission. */
export function graphOf(shape: Shape, workers: number): GraphTask[] {
  const tasks: GraphTask[] = [];
  shape((ms, ...inputs) => {
    const task = { ms, inputs };
    tasks.push(task);
    return task;
  }, workers);
  return tasks;
}

/** The time of a scheduler without overhead that gives the oldest ready task to each free worker. */
export function idealMs(tasks: readonly GraphTask[], workers: number): number {
  const waiting = new Set(tasks);
  const ends = new Map<GraphTask, number>();
  let running: number[] = [];
  for (let time = 0; ; time = Math.min(...running)) {
    running = running.filter(end => end > time);
    for (const task of waiting) {
      if (running.length === workers) break;
      if (!task.inputs.every(input => (ends.get(input) ?? Number.POSITIVE_INFINITY) <= time)) continue;
      waiting.delete(task);
      ends.set(task, time + task.ms);
      running.push(time + task.ms);
    }
    if (running.length === 0) return time;
  }
}
