type Reaction = (value: unknown) => void;

interface Queue {
  run(): void;
  /** Returns a handler whose promise reactions join this queue. */
  handler(work: Reaction): Reaction;
}

let queue: Queue | undefined;

/** A queue of microtasks that can be run at any time, without those of the application. It stands in for the addon. */
export function privateQueue(): Queue {
  if (queue !== undefined) return queue;
  const { createContext, runInContext, Script } = process.getBuiltinModule("node:vm");
  const [context, empty] = [createContext({}, { microtaskMode: "afterEvaluate" }), new Script("")];
  queue = {
    run: () => empty.runInContext(context),
    handler: runInContext("work => value => { work(value) }", context),
  };
  return queue;
}
