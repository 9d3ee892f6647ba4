/**
 * A typed array whose bytes are written alone, as if no other view showed its buffer. It is decoded as the array. Views of a large buffer that
 * show only some of it need no copy then.
 */
export class LoneView {
  constructor(readonly view: ArrayBufferView<ArrayBuffer>) {}
}
