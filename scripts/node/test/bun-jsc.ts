/** `bun:jsc` for Node.js, as far as V8 has the same information. */
export function heapStats(): { heapSize: number; extraMemorySize: number; objectCount: number } {
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return { heapSize: heapUsed, extraMemorySize: arrayBuffers, objectCount: 0 };
}

export const jscDescribe: (value: unknown) => string = String;
