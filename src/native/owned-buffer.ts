/** Used as a base constructor that returns its argument, so that a subclass can add a private field to any object. */
function identity(object: object): object {
  return object;
}

const Identity = identity as unknown as new (object: object) => object;

/**
 * Attaches an owner to a buffer: a second buffer that retains the bytes after the first is detached, and lives at least
 * as long. A WeakMap entry would cost the garbage collector ten times as much as this private field.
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
