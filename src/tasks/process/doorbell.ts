import { failure } from "../../native/failure.ts";
import { symbols } from "../../native/symbols.ts";
import { ignore } from "../../rpc/dispatch.ts";
import { type WatchedSocket, watchSocket } from "../../runtime/core/wake.ts";

/** A socket through which a child wakes this thread with one byte. An IPC message takes several times as long. */
export class Doorbell {
  /** The child's end, which the caller closes. */
  readonly button: number;
  readonly #socket = Promise.withResolvers<WatchedSocket>();

  constructor(woken: () => void) {
    const ends = new Int32Array(2);
    const code = symbols().plasmid_output_pair(ends);
    if (code < 0) throw failure(code);
    this.button = ends[1]!;
    const opened = (socket: WatchedSocket) => {
      socket.unref();
      this.#socket.resolve(socket);
    };
    watchSocket(ends[0]!, { opened, woken, closed: ignore });
  }

  close(): void {
    void this.#socket.promise.then(socket => socket.terminate());
  }
}
