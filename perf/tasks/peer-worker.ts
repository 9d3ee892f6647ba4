/** A Worker that echoes each message. */
declare const self: Worker;
self.onmessage = ({ data }: MessageEvent<unknown>) => self.postMessage(data);
