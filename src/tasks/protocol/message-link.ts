/**
 * Carries the messages between a host and one of its processes through a ring in shared memory, and over IPC only what
 * does not fit there. A sender makes a system call only to wake a receiver that sleeps. spec/model/link.pml checks that:
 *
 * - Order is kept. The ring is used only when the receiver has read all IPC messages, and it is emptied
 *   before each such message.
 * - No wake-up is lost. A sender checks after writing whether the receiver is awake, and a receiver checks the ring once
 *   more after it has announced that it sleeps.
 * - A message that is half written is never read.
 *
 * Replies, the small results of calls, have a ring of their own. It takes the place of the store: the host can read it
 * at any time, without handling messages, and also after the process was killed.
 */
import { symbols } from "../../native/symbols.ts";
import { realClock } from "../../runtime/time/real-clock.ts";
import { type Pollable, poller } from "../../store/wait/poller.ts";
import { NAP_MICROSECONDS } from "../timeouts.ts";
import { frameOf, messageOf } from "./frames.ts";
import { FIRST_FREE_WORD, RING_BYTES, Ring } from "./ring.ts";

/** The size of the shared memory: a ring of messages for each direction, and one of replies. */
export const LINK_BYTES = 3 * RING_BYTES;

/** The receiver's words in the header of its ring of messages. */
const RECEIVER = FIRST_FREE_WORD;
const IPC_READ = FIRST_FREE_WORD + 1;

/** The receiver's state. Whoever wakes it sets AWAKE, so that it is woken only once. */
const Receiver = {
  /** It has not mapped the memory yet. */
  ABSENT: 0,
  /** It checks the ring again before it sleeps. */
  AWAKE: 1,
  /** It waits for a futex on this word. */
  NAPPING: 2,
  /** It waits in its event loop, for a doorbell. */
  ASLEEP: 3,
} as const;

/** Maximum messages that are handled in one turn, because the sender may refill the ring as fast as it is read. */
const MAX_MESSAGES_PER_TURN = 64;

/** Makes the receiver read its ring. It goes only to a peer that uses the shared memory. */
interface Doorbell {
  /** The number of other messages that the link has sent over IPC. */
  readonly doorbell: number;
}

export interface LinkEnds {
  sendByIpc(message: object): void;
  /** Makes the peer call `onDoorbell`. Default: a message over IPC does. */
  ringDoorbell?(): void;
  onMessage(message: object): void;
  onReply?(call: number, value: string): void;
  /** Whether this thread has nothing to do, so that it may block for a moment until the next message. */
  mayNap?(): boolean;
  /** Called if a ring holds something that no sender writes. Messages are then lost, so the peer must end. */
  onDamage(): void;
}

export class MessageLink implements Pollable {
  readonly #ends: LinkEnds;
  #outgoing: Ring | undefined;
  #incoming: Ring | undefined;
  #replies: Ring | undefined;
  #isHost = false;
  /** The `RECEIVER` words of this side and of the peer, for the futex. */
  #ownWord!: Int32Array;
  #peerWord!: Int32Array;
  // Private copies of the counters, which wrap around.
  #ipcSent = 0;
  #ipcRead = 0;
  #isTurnDue = false;
  #isPolled = false;

  constructor(ends: LinkEnds) {
    this.#ends = ends;
  }

  /** Adds the shared memory. Until both sides have, the link uses only IPC. */
  attach(memory: ArrayBufferLike, side: "host" | "worker"): void {
    this.#isHost = side === "host";
    this.#outgoing = new Ring(memory, this.#isHost ? 0 : 1);
    this.#incoming = new Ring(memory, this.#isHost ? 1 : 0);
    this.#replies = new Ring(memory, 2);
    this.#ownWord = this.#incoming.words.subarray(RECEIVER);
    this.#peerWord = this.#outgoing.words.subarray(RECEIVER);
    this.#setIpcRead(this.#ipcRead);
    Atomics.store(this.#ownWord, 0, Receiver.ASLEEP);
    // Corrects the host's count, which includes any message that a preload has sent with `process.send`.
    if (!this.#isHost) this.#sendDoorbell();
  }

  send(message: object): void {
    const ring = this.#outgoing;
    if (ring !== undefined && this.#write(ring, message)) {
      this.wake();
      return;
    }
    this.#ends.sendByIpc(message);
    this.#ipcSent = (this.#ipcSent + 1) | 0;
  }

  /** Passes the encoded result of a call to the host, without waking it. Returns false if the ring is full. */
  reply(call: number, value: string): boolean {
    return this.#replies!.write({ kind: 0, numbers: [call], text: "", bytes: value });
  }

  /** Makes sure that the peer reads what has been written. */
  wake(): void {
    const word = this.#peerWord;
    if (Atomics.load(word, 0) === Receiver.AWAKE) return;
    const was = Atomics.exchange(word, 0, Receiver.AWAKE);
    if (was === Receiver.NAPPING) symbols().plasmid_futex_wake(word);
    else if (was === Receiver.AWAKE) return;
    else if (this.#ends.ringDoorbell === undefined) this.#sendDoorbell();
    else this.#ends.ringDoorbell();
  }

  /** Call with each IPC message. */
  readonly receive = (message: unknown): void => {
    if (typeof message !== "object" || message === null) return;
    const { doorbell } = message as Partial<Doorbell>;
    this.stayAwake();
    // The sender writes nothing to the ring until this message counts as read.
    this.poll(doorbell === undefined ? Infinity : MAX_MESSAGES_PER_TURN);
    this.#setIpcRead(doorbell ?? this.#ipcRead + 1);
    if (doorbell === undefined) this.#ends.onMessage(message);
  };

  readonly onDoorbell = (): void => {
    this.stayAwake();
    this.poll();
  };

  /** Call when the next message is likely to come at once, so that this thread may poll for it. */
  expectMessage(): void {
    if (this.#incoming !== undefined) poller.expect(this);
  }

  setPolled(isPolled: boolean): void {
    this.#isPolled = isPolled;
    if (isPolled) Atomics.store(this.#ownWord, 0, Receiver.AWAKE);
    else this.stayAwake();
  }

  /** Checks the ring in the next turn of the event loop, so that a message that comes until then needs no doorbell. */
  stayAwake(): void {
    if (this.#isTurnDue || this.#isPolled || this.#incoming === undefined) return;
    this.#isTurnDue = true;
    Atomics.store(this.#ownWord, 0, Receiver.AWAKE);
    // The real clock, because a test's simulated one would leave messages unread.
    realClock.inNextTurn(this.#turn);
  }

  readonly #turn = (): void => {
    this.#isTurnDue = false;
    if (this.#isPolled) return;
    if (this.#isEmpty && this.#ends.mayNap?.()) {
      Atomics.store(this.#ownWord, 0, Receiver.NAPPING);
      if (this.#isEmpty) symbols().plasmid_futex_wait(this.#ownWord, Receiver.NAPPING, NAP_MICROSECONDS);
    }
    if (this.#isEmpty) Atomics.store(this.#ownWord, 0, Receiver.ASLEEP);
    // The sender may have written meanwhile, and seen this side awake.
    if (!this.#isEmpty) this.onDoorbell();
  };

  get #isEmpty(): boolean {
    return this.#incoming === undefined || (this.#incoming.isEmpty && (!this.#isHost || this.#replies!.isEmpty));
  }

  /** Call when the peer has exited. Delivers its last messages, for which it may not have rung the doorbell. */
  close(): void {
    this.poll(Infinity);
    this.#incoming = undefined;
    poller.remove(this);
  }

  /** Delivers the replies that the host has not read yet. */
  takeReplies(): void {
    while (this.#isHost && this.#incoming !== undefined && !this.#replies!.isEmpty) {
      const frame = this.#replies!.take();
      if (frame === undefined) this.#onDamage();
      else this.#ends.onReply!(frame.numbers[0]!, frame.bytes);
    }
  }

  /** Delivers up to `max` of the ring's messages, each after the replies that preceded it. */
  poll(max = MAX_MESSAGES_PER_TURN): boolean {
    if (this.#isEmpty) return false;
    poller.arrived();
    for (let count = 0; count < max && this.#incoming?.isEmpty === false; count++) {
      const frame = this.#incoming.take();
      const message = frame && messageOf(frame);
      this.takeReplies();
      if (message === undefined) this.#onDamage();
      else this.#deliver(message);
    }
    this.takeReplies();
    return true;
  }

  #deliver(message: object): void {
    try {
      this.#ends.onMessage(message);
    } catch (error) {
      // Rethrow asynchronously and continue, because no further wake-up would come for the remaining messages.
      queueMicrotask(() => {
        throw error;
      });
    }
  }

  #onDamage(): void {
    if (this.#incoming === undefined) return;
    this.#incoming = undefined;
    this.#ends.onDamage();
  }

  #sendDoorbell(): void {
    this.#ends.sendByIpc({ doorbell: this.#ipcSent } satisfies Doorbell);
  }

  #setIpcRead(count: number): void {
    this.#ipcRead = count | 0;
    if (this.#incoming !== undefined) Atomics.store(this.#incoming.words, IPC_READ, this.#ipcRead);
  }

  #write(ring: Ring, message: object): boolean {
    const { words } = ring;
    const isOpen = Atomics.load(words, RECEIVER) !== Receiver.ABSENT && Atomics.load(words, IPC_READ) === this.#ipcSent;
    return isOpen && ring.write(frameOf(message));
  }
}
