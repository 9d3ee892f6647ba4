import type { ServerResponse } from "node:http";
import { LockTimeoutError, PlasmidError } from "../../base/errors.ts";
import { accept } from "../../rpc/accept.ts";
import { decodeMessage, encodeToScratch, MAX_MESSAGE_BYTES } from "../../rpc/encoding.ts";
import { LinkError } from "../../rpc/link-error.ts";
import { FrameKind, FrameReader, frameOf } from "./signed-frames.ts";

/** The tunnel is closed if more than this many bytes are waiting for the peer to read them. */
const MAX_BUFFERED_BYTES = 4 * MAX_MESSAGE_BYTES;

export interface ServedTunnel {
  /** The HMAC key that signs the frames. */
  readonly key: string;
  /** Aborting this signal closes the tunnel. */
  readonly stopping: AbortSignal;
  /** Returns the reply to a message. */
  answer(path: string, message: unknown): unknown;
}

/** Accepts a tunnel and replies to its messages. Resolves when the connection has closed. */
export function serveTunnel(response: ServerResponse, { key, stopping, answer }: ServedTunnel): Promise<void> {
  const connection = accept(response, stopping);
  const reader = new FrameReader(key);
  let last = 0;
  const reply = async (number: number, body: Uint8Array) => {
    let frame: Uint8Array;
    try {
      const [path, message] = decodeMessage(body) as [string, unknown];
      frame = frameOf(key, { kind: FrameKind.ANSWER, number, body: encodeToScratch(await answer(path, message)) });
    } catch (error) {
      frame = frameOf(key, { kind: FrameKind.ERROR, number, body: encodeToScratch(refusalOf(error)) });
    }
    connection.write(frame);
    if (connection.bufferedBytes > MAX_BUFFERED_BYTES) connection.close();
  };
  connection.read(chunk => {
    for (const { kind, number, body } of reader.read(chunk)) {
      // Require consecutive frame numbers, so that a captured frame cannot be replayed.
      if (kind !== FrameKind.REQUEST || number !== ++last) throw new LinkError("ERR_PLASMID_LINK", "out of order");
      void reply(number, body);
    }
  });
  return connection.closed;
}

function refusalOf(error: unknown): { code: string; message: string } {
  if (!(error instanceof PlasmidError)) return { code: "ERR_PLASMID_SERVER", message: "the server failed" };
  // Like status 503 in HTTP, this code makes the peer try again.
  const code = error instanceof LockTimeoutError ? "ERR_PLASMID_NODE_UNAVAILABLE" : error.code;
  return { code, message: error.message };
}
