import { decodeText } from "../base/text/text-file.ts";
import { encodePieces } from "../codec/encode.ts";
import { encode } from "../codec/index.ts";
import type { TensorData } from "../tensor/dtype.ts";
import { fromNpy, Tensor, toNpy } from "../tensor/index.ts";
import { npyPieces } from "../tensor/npy.ts";
import { fromArrow, isTable, toArrow, toArrowPieces } from "./arrow.ts";
import { readEncoded } from "./encoded-input.ts";
import { parseJson } from "./parse-json.ts";
import type { Pieces } from "./pieces.ts";
import { isJson, writeJson } from "./write-json.ts";

/** A serialization format for values. */
export interface DataFormat {
  readonly name: "raw" | "text" | "json" | "npy" | "arrow" | "encoded";
  /** The media type. */
  readonly type: string;
  /** Whether the format can represent the value without loss. */
  fits(value: unknown): boolean;
  write(value: unknown): Uint8Array;
  /** Like `write`, but returns views of large arrays, not copies. Returns a promise if the value contains Blobs. */
  pieces?(value: unknown): Pieces | Promise<Pieces>;
  /** `refusal` is for `readEncoded`. @throws if the bytes are not in this format */
  read(body: Uint8Array, refusal?: string): unknown;
}

function bytesOf(value: unknown): Uint8Array {
  if (value instanceof Uint8Array) return value;
  const view = value as ArrayBufferView | ArrayBuffer;
  return ArrayBuffer.isView(view)
    ? new Uint8Array(view.buffer, view.byteOffset, view.byteLength)
    : new Uint8Array(view);
}

function asTensor(value: unknown): Tensor {
  return value instanceof Tensor ? value : new Tensor(value as Float64Array, [(value as Float64Array).length]);
}

const isBinary = (value: unknown) => ArrayBuffer.isView(value) || value instanceof ArrayBuffer;
export const isNumeric = (value: unknown): value is TensorData =>
  ArrayBuffer.isView(value) && !(value instanceof DataView);
const utf8 = new TextEncoder();

/** All formats, in order of preference. */
export const DATA_FORMATS: readonly DataFormat[] = [
  { name: "raw", type: "application/octet-stream", fits: isBinary, write: bytesOf, read: body => body },
  {
    name: "text",
    type: "text/plain",
    fits: value => typeof value === "string" && value.isWellFormed(),
    write: value => utf8.encode(value as string),
    read: body => decodeText(body),
  },
  {
    name: "json",
    type: "application/json",
    fits: isJson,
    write: value => utf8.encode(writeJson(value)),
    read: body => parseJson(body),
  },
  {
    name: "npy",
    type: "application/x-npy",
    fits: value => value instanceof Tensor || isNumeric(value),
    write: value => toNpy(asTensor(value)),
    pieces: value => npyPieces(asTensor(value)),
    read: body => fromNpy(body),
  },
  {
    name: "arrow",
    type: "application/vnd.apache.arrow.stream",
    fits: isTable,
    write: value => toArrow(value as Parameters<typeof toArrow>[0]),
    pieces: value => toArrowPieces(value as Parameters<typeof toArrow>[0]),
    read: body => fromArrow(body),
  },
  {
    name: "encoded",
    type: "application/x-plasmid",
    fits: () => true,
    write: value => encode(value),
    pieces: encodePieces,
    read: readEncoded,
  },
];
