/**
 * Carries the messages between a host and one of its processes. While the receiver polls, they go through a ring in
 * shared memory, without a system call. Otherwise they go over IPC. spec/model/link.pml checks that:
 *
 * - Order is kept. The ring is used only when the receiver has read all IPC messages, and it is emptied
 *   before each such message.
 * - No wake-up is lost. A sender checks again after writing whether the receiver polls, and a receiver polls once more
 *   after it has stopped.
 * - A message that is half written is never read, because one store publishes it.
 */
import { attempt } from "../../base/attempt.ts";
import { type Pollable, poller } from "../../store/wait/poller.ts";

const SLOTS = 8;
const SLOT_BYTES = 496;
const HEADER_BYTES = 128;
const RING_BYTES = HEADER_BYTES + SLOTS * SLOT_BYTES;

/** The size of the shared memory: one ring for each direction. */
export const LINK_BYTES = 2 * RING_BYTES;

/** A slot holds a 32-bit length, and that many bytes of JSON. */
const TEXT_AT = 4;
const MAX_TEXT_BYTES = SLOT_BYTES - TEXT_AT;

/** A write that leaves fewer bytes free may have dropped a character. */
const MAX_CHARACTER_BYTES = 4;

/** The words of a ring's header. The sender writes the first, and the receiver the others, in another cache line. */
const Word = { WRITTEN: 0, READ: 16, IS_POLLED: 17, IPC_READ: 18 } as const;

/** Makes the receiver read its ring. It goes only to a peer that uses the shared memory. */
interface Doorbell {
  /** The number of other messages that the link has sent over IPC. */
  readonly doorbell: number;
}

interface Ring {
  readonly words: Int32Array;
  readonly bytes: Buffer;
}

function ringAt(memory: ArrayBufferLike, index: number): Ring {
  const at = index * RING_BYTES;
  return { words: new Int32Array(memory, at, RING_BYTES / 4), bytes: Buffer.from(memory, at, RING_BYTES) };
}

const offsetOf = (count: number): number => HEADER_BYTES + (count & (SLOTS - 1)) * SLOT_BYTES;

export interface LinkEnds {
  sendByIpc(message: object): void;
  onMessage(message: object): void;
  /** Called if the ring holds something that no sender writes. Messages are then lost, so the peer must end. */
  onDamage(): void;
}

export class MessageLink implements Pollable {
  readonly #ends: LinkEnds;
  #outgoing: Ring | undefined;
  #incoming: Ring | undefined;
  // Private copies of the counters, which wrap around. The shared ones are only for the peer.
  #written = 0;
  #read = 0;
  #ipcSent = 0;
  #ipcRead = 0;

  constructor(ends: LinkEnds) {
    this.#ends = ends;
  }

  /** Adds the shared memory. Until then, the link uses only IPC. */
  attach(memory: ArrayBufferLike, side: "host" | "worker"): void {
    this.#outgoing = ringAt(memory, side === "host" ? 0 : 1);
    this.#incoming = ringAt(memory, side === "host" ? 1 : 0);
    this.#setIpcRead(this.#ipcRead);
    // Corrects the host's count, which includes any message that a preload has sent with `process.send`.
    if (side === "worker") this.#ringDoorbell();
  }

  send(message: object): void {
    const ring = this.#outgoing;
    if (ring !== undefined && this.#write(ring, message)) {
      if (Atomics.load(ring.words, Word.IS_POLLED) === 0) this.#ringDoorbell();
      return;
    }
    this.#ends.sendByIpc(message);
    this.#ipcSent = (this.#ipcSent + 1) | 0;
  }

  /** Call after a lone request or reply. */
  expectMessage(): void {
    if (this.#incoming !== undefined) poller.expect(this);
  }

  /** Call with each IPC message. */
  readonly receive = (message: unknown): void => {
    if (typeof message !== "object" || message === null) return;
    this.poll();
    const { doorbell } = message as Partial<Doorbell>;
    this.#setIpcRead(doorbell ?? this.#ipcRead + 1);
    if (doorbell !== undefined) return;
    poller.arrived();
    this.#ends.onMessage(message);
  };

  setPolled(isPolled: boolean): void {
    if (this.#incoming !== undefined) Atomics.store(this.#incoming.words, Word.IS_POLLED, isPolled ? 1 : 0);
  }

  /** Call when the peer has exited. Delivers its last messages, for which it may not have rung the doorbell. */
  close(): void {
    this.poll();
    poller.remove(this);
    this.#incoming = undefined;
  }

  /** Delivers the ring's messages. */
  poll(): boolean {
    const ring = this.#incoming;
    if (ring === undefined || Atomics.load(ring.words, Word.WRITTEN) === this.#read) return false;
    poller.arrived();
    // Bound the loop, because the sender may refill the ring as fast as it is read.
    for (let i = 0; i < SLOTS && Atomics.load(ring.words, Word.WRITTEN) !== this.#read; i++) {
      const message = this.#take(ring);
      if (message === undefined) {
        this.#incoming = undefined;
        this.#ends.onDamage();
        break;
      }
      try {
        this.#ends.onMessage(message);
      } catch (error) {
        // Rethrow asynchronously and continue, because no further wake-up would come for the remaining messages.
        queueMicrotask(() => {
          throw error;
        });
      }
    }
    return true;
  }

  #ringDoorbell(): void {
    this.#ends.sendByIpc({ doorbell: this.#ipcSent } satisfies Doorbell);
  }

  #setIpcRead(count: number): void {
    this.#ipcRead = count | 0;
    if (this.#incoming !== undefined) Atomics.store(this.#incoming.words, Word.IPC_READ, this.#ipcRead);
  }

  #write({ words, bytes }: Ring, message: object): boolean {
    if (Atomics.load(words, Word.IS_POLLED) === 0 || Atomics.load(words, Word.IPC_READ) !== this.#ipcSent) return false;
    if ((this.#written - Atomics.load(words, Word.READ)) >>> 0 >= SLOTS) return false;
    const at = offsetOf(this.#written);
    const length = bytes.write(JSON.stringify(message), at + TEXT_AT, MAX_TEXT_BYTES);
    if (length > MAX_TEXT_BYTES - MAX_CHARACTER_BYTES) return false;
    words[at / 4] = length;
    this.#written = (this.#written + 1) | 0;
    Atomics.store(words, Word.WRITTEN, this.#written);
    return true;
  }

  /** Returns undefined if the ring is damaged. */
  #take({ words, bytes }: Ring): object | undefined {
    const at = offsetOf(this.#read);
    const length = words[at / 4]! >>> 0;
    if ((Atomics.load(words, Word.WRITTEN) - this.#read) >>> 0 > SLOTS || length > MAX_TEXT_BYTES) return undefined;
    const text = bytes.toString("utf8", at + TEXT_AT, at + TEXT_AT + length);
    // Otherwise a damaged counter could deliver the message again.
    words[at / 4] = 0;
    this.#read = (this.#read + 1) | 0;
    Atomics.store(words, Word.READ, this.#read);
    return text.startsWith("{") ? attempt(() => JSON.parse(text) as object) : undefined;
  }
}
