import { InvalidArgumentError } from "../../base/errors.ts";
import { DecodeError, EncodeError } from "../../codec/index.ts";
import { isTable, toArrow, toArrowPieces } from "../../formats/arrow.ts";
import { DATA_FORMATS, type DataFormat } from "../../formats/data-formats.ts";
import { explainFormat, mayBeValid, type OwnFormat, reasonOf } from "../../formats/file-formats.ts";
import type { Pieces } from "../../formats/pieces.ts";
import { JsonLossError, toJson } from "../../formats/to-json.ts";
import { LongText } from "../../object/long-text.ts";
import { HttpError } from "./http-error.ts";
import { accepted, decodeExactly, essenceOf } from "./media-types.ts";
import type { RequestHead } from "./message.ts";

export const OCTETS = "application/octet-stream";
export const JSON_TYPE = "application/json";
export const JSON_LINES = "application/x-ndjson";
export const CSV = "text/csv";
export const TSV = "text/tab-separated-values";
export const NPY = "application/x-npy";
export const ARROW = "application/vnd.apache.arrow.stream";
export const ARROW_FILE = "application/vnd.apache.arrow.file";

/** A format in which the server can send a value. */
export interface Offer extends Pick<DataFormat, "type" | "fits" | "write" | "pieces"> {
  readonly name: DataFormat["name"] | "arrow-file";
}

/** The response formats, most preferred first. Arrow files are last, because any table can be sent as a stream. */
export const OFFERS: readonly Offer[] = [
  ...DATA_FORMATS,
  {
    name: "arrow-file",
    type: ARROW_FILE,
    fits: isTable,
    write: value => toArrow(value as Parameters<typeof toArrow>[0], "file"),
    pieces: value => toArrowPieces(value as Parameters<typeof toArrow>[0], "file"),
  },
];

export const FORM_TYPES: readonly string[] = OFFERS.map(({ type }) => type);

export const BODY_TYPES: readonly string[] = [...FORM_TYPES, JSON_LINES];

/** JSON Lines has no registered media type, so clients use several. */
const JSON_LINES_TYPES = /^(?:application|text)\/(?:x-)?(?:ndjson|jsonl|json-?lines|json-seq)$/;

const CLASS_REFUSAL =
  "uploads can name exported classes only if the server has --allow-classes; otherwise, register() the class";

/** Decodes a request body. @throws HttpError if the media type is unsupported or the body doesn't match it */
export function parseBody(request: RequestHead, body: Uint8Array, allowClasses: boolean): unknown {
  const refusal = allowClasses ? undefined : CLASS_REFUSAL;
  const type = typeOf(request);
  const form = DATA_FORMATS.find(form => form.type === type);
  if (form === undefined) {
    const message = `unsupported media type ${type}: send ${BODY_TYPES.join(", ")}`;
    const explanation = explainFormat(body, undefined, howToSend);
    throw new HttpError(415, "ERR_PLASMID_TYPE", explanation ? `${message}. As for the body, ${explanation}` : message);
  }
  // Store text exactly as sent. `form.read` is meant for hand-edited files and normalizes line endings.
  return asBodyOf(type, body, () =>
    form.name === "text" ? decodeExactly(body, request.headers["content-type"]) : form.read(body, refusal),
  );
}

/**
 * Runs `read` and converts its errors to a 400 response. `body` holds the bytes received so far, and is used to guess
 * the actual format.
 */
export function asBodyOf<T>(type: string, body: Uint8Array, read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof HttpError) throw error;
    const explanation = explainFormat(body, formatOfType(type), howToSend);
    const problem = mayBeValid(error, explanation) ? "cannot be stored" : `is not valid ${type}`;
    const message = `the body ${problem}: ${reasonOf(error, explanation)}`;
    throw new HttpError(400, "ERR_PLASMID_BODY", message, {}, { cause: error });
  }
}

export function formatOfType(type: string): OwnFormat | undefined {
  if (type === CSV || type === TSV) return "csv";
  if (type === JSON_LINES) return "jsonLines";
  return type === ARROW_FILE ? "arrow" : (DATA_FORMATS.find(form => form.type === type)?.name as OwnFormat | undefined);
}

export function howToSend(format: OwnFormat): string {
  if (format === "save") return "use plasmid load on the server's machine";
  if (format === "jsonLines") return `send it as ${JSON_LINES}`;
  if (format === "csv") return `send it as ${CSV}, with ?key-field=FIELD or ?as=list`;
  return `send it as ${DATA_FORMATS.find(({ name }) => name === format)!.type}`;
}

/** Returns the body's media type without parameters. Form data, which is curl's default, is treated as bytes. */
export function typeOf({ headers }: RequestHead): string {
  const type = essenceOf(headers["content-type"] ?? OCTETS);
  if (type === "application/geo+json") return JSON_TYPE;
  if (JSON_LINES_TYPES.test(type)) return JSON_LINES;
  return type === "application/x-www-form-urlencoded" ? OCTETS : type;
}

/** One-entry cache: clients repeat their Accept header, and parsing it takes longer than writing a small body. */
let lastAccepted = { header: undefined as string | undefined, offers: OFFERS };

function acceptedOffers(header: string | undefined): readonly Offer[] {
  if (header !== lastAccepted.header) lastAccepted = { header, offers: accepted(header, OFFERS) };
  return lastAccepted.offers;
}

/** The Content-Type for text. It names the charset, because some clients would otherwise assume Latin-1. */
const TEXT = "text/plain; charset=utf-8";

export interface Body {
  type: string;
  /** The name of the format. Undefined if the body is a lossy JSON approximation of the value. */
  form?: Offer["name"];
  bytes: Uint8Array | Pieces;
}

/**
 * Serializes a value in the client's preferred format. If the client accepts JSON, a table or a value that fits only
 * Plasmid's own encoding falls back to approximate JSON. Returns a promise only if the value contains Blobs.
 *
 * @throws HttpError if no accepted form can represent the value
 */
export function bodyOf(value: unknown, accept: string | undefined): Body | Promise<Body> {
  const forms = acceptedOffers(accept);
  if (value instanceof LongText) {
    const isPlain = forms.find(({ fits }) => fits(""))?.name === "text";
    return isPlain ? { type: TEXT, form: "text", bytes: value.bytes } : bodyOf(String(value), accept);
  }
  const form = forms.find(({ fits }) => fits(value));
  const hasJson = forms.some(({ name }) => name === "json");
  if (form === undefined) {
    const fitting = OFFERS.filter(form => form.fits(value));
    const canApproximate = fitting.length === 1 || isTable(value);
    if (hasJson && canApproximate) return approximateJson(value, accept);
    const types = fitting.map(({ type }) => type);
    throw unacceptable(`the value is available as: ${(canApproximate ? [JSON_TYPE, ...types] : types).join(", ")}`);
  }
  const type = form.name === "text" ? TEXT : form.type;
  try {
    const bytes = form.pieces?.(value) ?? form.write(value);
    const bodyWith = (bytes: Body["bytes"]) => ({ type, form: form.name, bytes });
    return bytes instanceof Promise ? bytes.then(bodyWith) : bodyWith(bytes);
  } catch (error) {
    if (error instanceof RangeError && form.name === "json")
      throw unacceptable("the value is too deep or too long for JSON: get it as application/x-plasmid");
    if (error instanceof InvalidArgumentError && form.name.startsWith("arrow")) throw unacceptable(error.message);
    // Encoding fails if the value contains refs, which are valid only within a store. Fall back to JSON.
    if (!(error instanceof EncodeError)) throw error;
    if (!hasJson)
      throw unacceptable(
        `the value cannot be encoded outside its store, so get it as application/json: ${error.message}`,
      );
    return approximateJson(value, accept);
  }
}

/** Whether `bodyOf` falls back to JSON for a table or a collection. */
export function isSentAsJson(value: unknown, accept: string | undefined): boolean {
  return !acceptedOffers(accept).some(({ fits }) => fits(value));
}

/** Maximum nested values converted to JSON for one response. More would block other requests for too long. */
const MAX_VALUES = 1_000_000;

/** Maximum length of a table's JSON. A small table can expand enormously if it uses run-end or dictionary encoding. */
const MAX_TABLE_CHARACTERS = 2 ** 27;

function approximateJson(value: unknown, accept = ""): Body {
  // Only a client that names JSON has chosen its limits.
  const isLossless = !accept.toLowerCase().includes(JSON_TYPE);
  const maxLength = isTable(value) ? MAX_TABLE_CHARACTERS : undefined;
  try {
    return { type: JSON_TYPE, bytes: Buffer.from(toJson(value, { maxValues: MAX_VALUES, maxLength, isLossless })) };
  } catch (error) {
    if (error instanceof DecodeError) throw error;
    if (error instanceof JsonLossError)
      throw unacceptable(`${error.message}: read it with the library, or ask for ${JSON_TYPE} to get the rest`);
    throw unacceptable(`${(error as Error).message}: get it as application/x-plasmid, or read it with the library`);
  }
}

function unacceptable(message: string): HttpError {
  return new HttpError(406, "ERR_PLASMID_TYPE", message);
}
