import { Console } from "node:console";
import { Writable } from "node:stream";
import { taskContext } from "../client/context.ts";
import type { LineListener } from "./forward-lines.ts";

/** Patches `console` to prefix each line with the task and PID, because all workers share the same output. */
export function nameLines(onLines: LineListener): void {
  const named = new Console(
    namedLines(process.stdout, onLines),
    namedLines(process.stderr, onLines),
  ) as unknown as Record<string, unknown>;
  for (const [name, method] of Object.entries(console)) {
    const own = named[name];
    if (typeof method === "function" && typeof own === "function") Object.assign(console, { [name]: own.bind(named) });
  }
}

function namedLines(file: NodeJS.WriteStream, onLines: LineListener): Writable {
  // Ignore write errors such as EPIPE, as Bun's own console does.
  if (file.listenerCount("error") === 0) file.on("error", () => undefined);
  return new Writable({
    decodeStrings: false,
    write(text: string, _encoding, done) {
      const context = taskContext();
      const name = context === undefined ? `(pid ${process.pid})` : `(${context.task}, pid ${process.pid})`;
      const lines = String(text).replace(/\n$/, "").split("\n");
      const named = `${lines.map(line => `${name} ${line}`).join("\n")}\n`;
      file.write(named);
      onLines(named, file === process.stderr);
      done();
    },
  });
}
