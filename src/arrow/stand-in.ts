type StandIn = (stream: Uint8Array) => object | undefined;

let current: StandIn | undefined;

/** Calls `read`. During the call, `standIn` may replace the value of each IPC stream; undefined decodes it normally. */
export function withStandIn<R>(standIn: StandIn, read: () => R): R {
  current = standIn;
  try {
    return read();
  } finally {
    current = undefined;
  }
}

export function standInFor(stream: Uint8Array): object | undefined {
  return current?.(stream);
}
