import { InvalidArgumentError } from "../../base/errors.ts";
import { check, FlatTable, unsupported, viewOf } from "./flatbuffers.ts";

// Splits Arrow IPC streams and files into messages. The field indexes come from Arrow's Message.fbs and File.fbs.

export const Kind = { SCHEMA: 1, DICTIONARY: 2, BATCH: 3, TENSOR: 4, SPARSE_TENSOR: 5 } as const;

/** Arrow's metadata version numbers, as encoded in messages. */
export const Version = { V4: 3, V5: 4 } as const;

/** The signature at the start and the end of an Arrow IPC file. */
export const MAGIC = "ARROW1";

/** The 32-bit marker that precedes each message's length, since Arrow 0.15. */
export const CONTINUATION = -1;

export interface Message {
  readonly version: number;
  readonly kind: number;
  readonly header: FlatTable;
  readonly body: Uint8Array;
  /** The offset in the input at which the next message begins. */
  readonly end: number;
}

export interface Messages {
  readonly isFile: boolean;
  readonly schema: FlatTable;
  /** The messages after the schema: dictionaries, record batches, and any repeated copies of the schema. */
  readonly messages: readonly Message[];
  /** The bytes after the last message of a stream. */
  readonly rest: Uint8Array;
}

const hasText = (bytes: Uint8Array, at: number, text: string) =>
  String.fromCharCode(...bytes.subarray(at, at + text.length)) === text;

/** Splits a stream or file into its messages. @throws RangeError if it is damaged, InvalidArgumentError if it is empty */
export function readMessages(bytes: Uint8Array): Messages {
  if (hasText(bytes, 0, MAGIC)) return readFile(bytes);
  const messages: Message[] = [];
  for (let message = messageAt(bytes, 0); message !== undefined; message = messageAt(bytes, message.end))
    messages.push(message);
  const [first] = messages;
  if (first === undefined) throw new InvalidArgumentError("the Arrow stream has no schema: it is empty");
  if (first.kind === Kind.TENSOR || first.kind === Kind.SPARSE_TENSOR)
    throw unsupported("an Arrow tensor", "Write a table, or save the array as a .npy file.");
  check(first.kind === Kind.SCHEMA);
  return {
    isFile: false,
    schema: first.header,
    messages: messages.slice(1),
    rest: bytes.subarray(messages.at(-1)!.end),
  };
}

function readFile(bytes: Uint8Array): Messages {
  const end = bytes.length - MAGIC.length - 4;
  const length = viewOf(bytes).getInt32(end, true);
  check(hasText(bytes, end + 4, MAGIC) && length > 0 && length <= end);
  const footer = FlatTable.root(bytes.subarray(end - length, end));
  const schema = footer.table(1);
  check(schema !== undefined);
  const blocks = [...footer.numbers(2, 8, 3), ...footer.numbers(3, 8, 3)];
  const messages: Message[] = [];
  // Limit the total size: overlapping blocks could refer to the same message millions of times.
  for (let i = 0, total = 0; i < blocks.length; i += 3) {
    const message = messageAt(bytes, blocks[i]!);
    check(message !== undefined);
    total += message.end - blocks[i]!;
    check(total <= bytes.length);
    messages.push(message);
  }
  return { isFile: true, schema, messages, rest: new Uint8Array(0) };
}

/** Parses the message at offset `start`. Returns undefined at the end of a stream. */
function messageAt(bytes: Uint8Array, start: number): Message | undefined {
  if (start + 4 > bytes.length) return undefined;
  const view = viewOf(bytes);
  const at = view.getInt32(start, true) === CONTINUATION ? start + 8 : start + 4;
  const length = view.getInt32(at - 4, true);
  if (length === 0) return undefined;
  check(length > 0 && at + length <= bytes.length);
  const message = FlatTable.root(bytes.subarray(at, at + length));
  const header = message.table(2);
  const end = at + length + message.number(3, 8);
  check(header !== undefined && end >= at + length && end <= bytes.length);
  const body = bytes.subarray(at + length, end);
  return { version: message.number(0, 2), kind: message.number(1, 1), header, body, end };
}

/** Checks that no rows are lost by ignoring the bytes after a stream's end. @throws RangeError, InvalidArgumentError */
export function checkRest(rest: Uint8Array): void {
  // Fewer than 4 bytes can't be an end marker. Unless they are zero padding, they begin a truncated message.
  check(rest.length >= 4 || rest.every(byte => byte === 0));
  const view = viewOf(rest);
  if (rest.length < 16 || view.getInt32(0, true) !== CONTINUATION || view.getInt32(8, true) !== CONTINUATION) return;
  throw new InvalidArgumentError(
    "a second Arrow stream follows the end of the first",
    {},
    "Store each stream separately, or write all batches with one writer.",
  );
}
