import { wrongType } from "../../base/arguments.ts";
import { DeferredChunks } from "./deferred-chunks.ts";
import { Output, type SizeCheck } from "./output.ts";

const INITIAL_BYTES = 4096;
/** Memory up to this size is retained between messages. Larger memory is only held weakly. */
const MAX_RETAINED_BYTES = 1 << 24;

/** An output that writes many messages, either to its own memory, which it reuses, or to the caller's. */
export class ReusableOutput extends Output {
  protected readonly ownChunks = new DeferredChunks();
  /** Size of the header that was inserted before the message after it was written. */
  protected headBytes = 0;
  /** Whether a message that outgrows the caller's memory continues in the output's own. */
  protected mayOutgrow = false;
  private readonly own = { bytes: this.bytes, view: this.view };
  /** The memory of the last message that exceeded `MAX_RETAINED_BYTES`. */
  private large: WeakRef<Uint8Array> | null = null;
  private target: { bytes: Uint8Array; view: DataView } | null = null;

  constructor(exceeds: SizeCheck) {
    super(INITIAL_BYTES, exceeds);
    this.useOwn();
  }

  /** Switches to the output's own memory. */
  protected useOwn(): void {
    this.fixed = false;
    this.deferredChunks = this.ownChunks;
    this.bytes = this.own.bytes;
    this.view = this.own.view;
    this.capacity = this.own.bytes.length;
  }

  /** Switches to the caller's memory. */
  protected useTarget(target: Uint8Array): void {
    this.fixed = true;
    this.deferredChunks = null;
    if (this.bytes === target) return;
    if (!this.target || this.target.bytes !== target) {
      if (!ArrayBuffer.isView(target)) throw wrongType("the target", target, "a Uint8Array");
      this.target = { bytes: target, view: new DataView(target.buffer, target.byteOffset, target.byteLength) };
    }
    this.bytes = target;
    this.view = this.target.view;
    this.capacity = target.length;
  }

  /** Returns a copy of the message that ends at `end` in the output's own memory. */
  protected takeMessage(end: number): Uint8Array<ArrayBuffer> {
    if (this.ownChunks.isEmpty) return this.copyStart(end);
    return this.ownChunks.fill(this.bytes, end, this.headBytes);
  }

  /** Like `takeMessage`, but returns a list of pieces in which large byte arrays are views, not copies. */
  protected takePieces(end: number): Uint8Array[] {
    return this.ownChunks.pieces(this.copyStart(end), this.headBytes);
  }

  /** Call after a message that ended in the output's own memory. Retains that memory if it has grown. */
  protected recycle(): void {
    this.ownChunks.clear();
    if (this.bytes === this.own.bytes) return;
    if (this.capacity > MAX_RETAINED_BYTES) {
      // Drop the strong reference now; the next message may never come.
      this.large = new WeakRef(this.bytes);
      this.useOwn();
      return;
    }
    this.own.bytes = this.bytes;
    this.own.view = this.view;
  }

  /** Call after a message that began in the caller's memory with `mayOutgrow` set. */
  protected endOutgrowing(): void {
    this.mayOutgrow = false;
    if (this.fixed) return;
    this.recycle();
    this.deferredChunks = this.ownChunks;
  }

  /** Moves the bytes before `p` to the output's own memory, if `mayOutgrow` allows it. */
  protected override leaveFixed(p: number, size: number): void {
    if (!this.mayOutgrow) super.leaveFixed(p, size);
    const written = this.bytes.subarray(0, p);
    this.useOwn();
    // Copy large byte arrays immediately. Deferring them would need a new buffer at the end, which costs more.
    this.deferredChunks = null;
    this.ensure(0, p + size);
    this.bytes.set(written);
  }

  /** Reuses the memory of an earlier message if possible: the first write to new memory is 10 times slower. */
  protected override memoryOf(size: number): Uint8Array {
    if (size <= MAX_RETAINED_BYTES)
      return new Uint8Array(Math.min(Math.max(size, this.capacity * 2), MAX_RETAINED_BYTES));
    const large = this.large?.deref();
    return large !== undefined && large.length >= size ? large : super.memoryOf(size);
  }
}
