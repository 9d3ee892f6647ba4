/** The web's `Worker` for Node.js, as far as specs use it: its code is a Blob. */
import { resolveObjectURL } from "node:buffer";
import { parentPort, Worker as Thread, type Transferable } from "node:worker_threads";
import { transformedFile } from "./transform.ts";

class Worker extends EventTarget {
  onmessage: ((event: { data: unknown }) => void) | undefined;
  onerror: ((error: unknown) => void) | undefined;
  #thread: Thread | undefined;
  readonly #started: Promise<Thread>;

  constructor(url: string) {
    super();
    this.#started = resolveObjectURL(url)!
      .text()
      .then(text => {
        this.#thread = new Thread(transformedFile(text), { execArgv: [] })
          .on("message", data => {
            this.onmessage?.({ data });
            this.dispatchEvent(new MessageEvent("message", { data }));
          })
          .on("error", error => (this.onerror ?? console.error)(error))
          .on("exit", () => this.dispatchEvent(new Event("close")));
        return this.#thread;
      });
  }

  postMessage(message: unknown, transfer?: Transferable[]): void {
    if (this.#thread !== undefined) return void this.#thread.postMessage(message, transfer);
    // Detach the buffers now.
    const moved = structuredClone({ message, transfer }, { transfer: transfer as ArrayBuffer[] });
    void this.#started.then(thread => thread.postMessage(moved.message, moved.transfer));
  }

  terminate(): void {
    void this.#started.then(thread => thread.terminate());
  }
}

export function installWorker(): void {
  Object.assign(globalThis, { Worker });
  const port = parentPort;
  if (port === null) return;
  Object.assign(globalThis, { self: globalThis, postMessage: port.postMessage.bind(port) });
  Object.defineProperty(globalThis, "onmessage", { set: listener => port.on("message", data => listener({ data })) });
}
