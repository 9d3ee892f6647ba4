import { connect, type Socket } from "node:net";

/** A response of which only the beginning was read. */
export interface Stalled {
  socket: Socket;
  first: Buffer;
}

/** Requests an object, and returns when the response has begun. Nothing more is read until `resume`. */
export function requestAndStall(path: string, name: string): Promise<Stalled> {
  return stallAt(path, `/v1/stores/main/objects/${name}`);
}

/** As `requestAndStall`, for any route. */
export function stallAt(path: string, route: string): Promise<Stalled> {
  return new Promise((resolve, reject) => {
    const socket = connect(path);
    socket.once("error", reject);
    socket.once("data", (first: Buffer) => {
      socket.pause();
      resolve({ socket, first });
    });
    socket.write(`GET ${route} HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n\r\n`);
  });
}

/** Reads the rest of a response. Returns the number of bytes of its body, and how many of them are not `byte`. */
export async function readRest({ socket, first }: Stalled, byte: number) {
  let bytes = 0;
  let wrong = 0;
  const take = (part: Buffer) => {
    bytes += part.length;
    if (!part.equals(Buffer.alloc(part.length, byte))) wrong += part.filter(each => each !== byte).length;
  };
  take(first.subarray(first.indexOf("\r\n\r\n") + 4));
  socket.on("data", take);
  await new Promise(resolve => socket.once("close", resolve).resume());
  return { bytes, wrong };
}
