/** The codec runs without the addon, and so cannot know the addresses of the arrays. */
export function copyBytes(source: Uint8Array, target: Uint8Array, at: number): void {
  target.set(source, at);
}
