type StandIn = (stream: Uint8Array) => object | undefined;

let current: StandIn | undefined;

/** Calls `read`. Meanwhile, an IPC stream decodes as the result of `standIn`, unless that is undefined. */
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
