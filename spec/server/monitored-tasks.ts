/** Tasks for the tests of the server's record of recent tasks. */
import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { writeAll } from "../../src/base/system/write-all.ts";
import { actor, task, taskContext } from "../tasks/package.ts";

/** Prints its lines, the last one as a warning. Then it waits for a time or for a file, and throws if `error` is set. */
export const chatty = task(import.meta, "chatty", async (lines: string[], error?: string, wait?: number | string) => {
  for (const [i, line] of lines.entries()) console[i === lines.length - 1 ? "warn" : "log"]("%s", line);
  if (typeof wait === "number") await Bun.sleep(wait);
  while (typeof wait === "string" && !existsSync(wait)) await Bun.sleep(1);
  if (error !== undefined) throw new RangeError(error);
});

/** Prints without the console, as native code or a subprocess does. */
function write(fd: number, text: string): void {
  writeAll(fd, Buffer.from(text));
}

export const writeRaw = task(import.meta, "writeRaw", write);

export const RawWriter = actor(
  import.meta,
  "RawWriter",
  class {
    write(fd: number, text: string): void {
      write(fd, text);
    }
  },
);

function throwChain(): never {
  const refused = new TypeError("<b>refused</b>", { cause: { code: "ECONNREFUSED" } });
  const cause = new AggregateError([refused, new RangeError("too slow")], "no mirror");
  throw Object.assign(new Error("no upload", { cause }), { code: "EUPLOAD", status: 503 });
}

export const upload = task(import.meta, "upload", throwChain);

export const Uploader = actor(
  import.meta,
  "Uploader",
  class {
    constructor(isBroken = false) {
      if (isBroken) throwChain();
    }
    upload(): void {
      throwChain();
    }
    ping(): void {}
    /** Rejects when it is cancelled. */
    hang(): Promise<void> {
      const { signal } = taskContext()!;
      return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
    }
    crash(): void {
      process.exit(3);
    }
  },
);

/** Waits for the file `gate`, if there is one. Then it throws for the item "bad", and exits for "fatal". */
async function work(item: string, gate?: string): Promise<string> {
  const { signal } = taskContext()!;
  while (gate !== undefined && !existsSync(gate)) await setTimeout(2, undefined, { signal });
  if (item === "bad") throw new RangeError("a bad item");
  if (item === "fatal") process.exit(3);
  return item;
}

export const prepare = task(import.meta, "prepare", work);

async function* twice(item: string): AsyncGenerator<string> {
  yield item;
  yield await work(item);
}

export const split = task(import.meta, "split", twice);

export const Model = actor(
  import.meta,
  "Model",
  class {
    embed(item: string, gate?: string): Promise<string> {
      return work(item, gate);
    }
    async *split(item: string): AsyncGenerator<string> {
      yield* twice(item);
    }
    pid(): number {
      return process.pid;
    }
  },
);

/** Matches the text of the errors that `upload` and `Uploader` throw. */
export const CHAIN =
  /no upload.*code: .EUPLOAD.*status: 503.*Caused by: AggregateError: no mirror.*1 of 2: TypeError: <b>refused<\/b>.*ECONNREFUSED.*2 of 2: RangeError: too slow/s;
