import type { IncomingMessage, ServerResponse } from "node:http";
import { PlasmidError } from "../../errors.ts";
import { FrameKind, FrameReader, frameOf } from "./frames.ts";
import { LinkError } from "./link-error.ts";
import { decodeMessage, encodeBriefly, MOST_MESSAGE_BYTES } from "./messages.ts";
import { ENDLESS } from "./protocol.ts";

/** Bytes of answers that the other node has not taken. */
const MOST_WAITING_BYTES = 4 * MOST_MESSAGE_BYTES;

export interface ServedChannel {
  /** Signs the frames. */
  readonly key: string;
  /** Ends the channel. */
  readonly stopping: AbortSignal;
  /** Returns the answer to a message. */
  answer(path: string, message: unknown): unknown;
}

/** Answers the messages of a request whose body does not end. Resolves when the connection has closed. */
export async function serveChannel(
  request: IncomingMessage,
  response: ServerResponse,
  { key, stopping, answer }: ServedChannel,
): Promise<void> {
  const reader = new FrameReader(key);
  const end = () => response.destroy();
  let last = 0;
  const reply = async (number: number, body: Uint8Array) => {
    let frame: Uint8Array;
    try {
      const [path, message] = decodeMessage(body) as [string, unknown];
      frame = frameOf(key, { kind: FrameKind.ANSWER, number, body: encodeBriefly(await answer(path, message)) });
    } catch (error) {
      const { code, message } =
        error instanceof PlasmidError ? error : { code: "ERR_PLASMID_SERVER", message: "the server failed" };
      frame = frameOf(key, { kind: FrameKind.ERROR, number, body: encodeBriefly({ code, message }) });
    }
    if (response.destroyed) return;
    response.write(frame);
    if (response.writableLength > MOST_WAITING_BYTES) end();
  };
  request.on("data", (part: Uint8Array) => {
    try {
      for (const { kind, number, body } of reader.read(part)) {
        // They come in order, so that a frame counts once.
        if (kind !== FrameKind.REQUEST || number !== last + 1) throw new LinkError("ERR_PLASMID_LINK", "out of order");
        last = number;
        void reply(number, body);
      }
    } catch {
      end();
    }
  });
  request.on("error", end);
  stopping.addEventListener("abort", end, { once: true });
  response.writeHead(200, { "content-type": "application/octet-stream", "content-length": ENDLESS });
  response.flushHeaders();
  await new Promise<void>(resolve => response.once("close", () => resolve()));
  stopping.removeEventListener("abort", end);
}
