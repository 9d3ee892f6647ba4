/** The web's `Worker` for Node.js, as far as specs use it: its code is a Blob. */
import { resolveObjectURL } from "node:buffer";
import { parentPort, Worker as Thread, type Transferable } from "node:worker_threads";

/** The thread reads the Blob itself, because that is asynchronous and its parent may block at once. */
const MAIN = `const { transformedFile } = await import("${import.meta.resolve("./transform.ts")}");
  const { workerData } = await import("node:worker_threads");
  await import("file://" + transformedFile(await workerData.text()));`;

class Worker extends EventTarget {
  onmessage: ((event: { data: unknown }) => void) | undefined;
  onerror: ((error: unknown) => void) | undefined;
  readonly #thread: Thread;

  constructor(url: string) {
    super();
    this.#thread = new Thread(new URL(`data:text/javascript,${encodeURIComponent(MAIN)}`), {
      execArgv: [],
      workerData: resolveObjectURL(url),
    })
      .on("message", data => {
        this.onmessage?.({ data });
        this.dispatchEvent(new MessageEvent("message", { data }));
      })
      .on("error", error => (this.onerror ?? console.error)(error))
      .on("exit", () => this.dispatchEvent(new Event("close")));
  }

  postMessage(message: unknown, transfer?: Transferable[]): void {
    this.#thread.postMessage(message, transfer);
  }

  terminate(): void {
    void this.#thread.terminate();
  }
}

export function installWorker(): void {
  Object.assign(globalThis, { Worker });
  const port = parentPort;
  if (port === null) return;
  Object.assign(globalThis, { self: globalThis, postMessage: port.postMessage.bind(port) });
  Object.defineProperty(globalThis, "onmessage", { set: listener => port.on("message", data => listener({ data })) });
}
