/** A Worker that receives a count and then that many messages, and reports when the last one arrived. */
import { nowNs } from "../../run/limits.ts";

declare const self: Worker;
let left = 0;
self.onmessage = ({ data }: MessageEvent<number | Uint8Array>) => {
  if (typeof data === "number") left = data;
  else if (--left === 0) self.postMessage(nowNs());
};
