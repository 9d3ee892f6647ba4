/** Used as a base constructor that returns its argument, so that a subclass can add a private field to any object. */
function identity(object: object): object {
  return object;
}

const Identity = identity as unknown as new (object: object) => object;

/**
 * Links a buffer to its owner: a second buffer that keeps the bytes alive after the first is detached. The link is a
 * private field, because a WeakMap entry would cost the garbage collector ten times as much.
 */
export class OwnedBuffer extends Identity {
  readonly #owner: ArrayBuffer;

  private constructor(buffer: ArrayBuffer, owner: ArrayBuffer) {
    super(buffer);
    this.#owner = owner;
  }

  /** Sets a buffer's owner. Allowed only once per buffer. */
  static set(buffer: ArrayBuffer, owner: ArrayBuffer): void {
    new OwnedBuffer(buffer, owner);
  }

  static has(buffer: ArrayBuffer): boolean {
    return #owner in buffer;
  }
}
