/** Frees a temporary array now. Left to the garbage collector, such arrays would double the peak memory of a build. */
export function free(array: ArrayBufferView<ArrayBuffer>): void {
  array.buffer.transfer(0);
}
