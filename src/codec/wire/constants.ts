// Wire format constants, specified in docs/internals/format.md.

/** First bytes of MessagePack's own types. */
export const NIL = 0xc0;
export const FALSE = 0xc2;
export const TRUE = 0xc3;
export const BIN8 = 0xc4;
export const BIN16 = 0xc5;
export const BIN32 = 0xc6;
export const EXT8 = 0xc7;
export const EXT16 = 0xc8;
export const EXT32 = 0xc9;
export const FLOAT32 = 0xca;
export const FLOAT64 = 0xcb;
export const UINT8 = 0xcc;
export const UINT16 = 0xcd;
export const UINT32 = 0xce;
export const UINT64 = 0xcf;
export const INT8 = 0xd0;
export const INT16 = 0xd1;
export const INT32 = 0xd2;
export const INT64 = 0xd3;
export const FIXEXT1 = 0xd4;
export const FIXEXT2 = 0xd5;
export const FIXEXT4 = 0xd6;
const FIXEXT16 = 0xd8;
export const STR8 = 0xd9;
export const STR16 = 0xda;
export const STR32 = 0xdb;
export const ARRAY16 = 0xdc;
export const ARRAY32 = 0xdd;
export const MAP16 = 0xde;
export const MAP32 = 0xdf;
export const FIXMAP = 0x80;
export const FIXARRAY = 0x90;
export const FIXSTR = 0xa0;

/** In format 2, the first byte of a long reference to a shape, and that of a short reference to slot 0. */
export const SHAPE = 0xc1;
export const FIRST_SLOT = 0xe0;
export const SHAPE_SLOTS = 24;
/** Shapes and strings are numbered modulo these powers of two, which bounds their tables. */
export const SHAPE_NUMBERS = 1 << 12;
export const STRING_NUMBERS = 1 << 16;
export const MAX_SHAPE_KEYS = 4096;
export const MAX_SHAPE_KEY_LENGTH = 255;
/** Limit on the total length of the strings that `EXT_REPEATED_STRING` stands for, per byte of the message. */
export const MAX_EXPANSION = 256;

/** Extension types from this code up are objects with identity, which get a back-reference number. */
export const FIRST_NUMBERED = 0x10;

/** Extension types that get no back-reference number. */
export const EXT_CONSTANT = 0x00;
export const EXT_BIGINT = 0x01;
export const EXT_WIDE_TEXT = 0x02;
export const EXT_BACK_REFERENCE = 0x03;
export const EXT_REFERENCE = 0x04;
export const EXT_SYMBOL = 0x0a;
/** Wraps an object to add its subclass and extra properties. */
export const EXT_WITH_EXTRAS = 0x0b;
/** The number of an earlier string, in format 2. */
export const EXT_REPEATED_STRING = 0x0d;

/** Columnar lists, valid only inside `EXT_PACKED_*` or each other. The list itself gets no back-reference number. */
export const EXT_NUMBERS = 0x05;
export const EXT_STRINGS = 0x06;
export const EXT_DATES = 0x07;
export const EXT_RECORDS = 0x08;
export const EXT_BACK_REFERENCES = 0x09;
export const EXT_ARRAYS = 0x0c;
/** Lists that only format 2 has. */
export const EXT_DICTIONARY = 0x7b;
export const EXT_TUPLES = 0x7c;
export const EXT_SPLIT = 0x7d;

/** Extension types for objects, which get a back-reference number. */
export const EXT_INVALID_DATE = 0x10;
export const EXT_BUFFER = 0x11;
export const EXT_OUT_OF_BAND = 0x12;
export const EXT_VIEW = 0x13;
export const EXT_INLINE_VIEW = 0x14;
export const EXT_MAP = 0x15;
export const EXT_SET = 0x16;
export const EXT_NULL_OBJECT = 0x17;
export const EXT_SPARSE_ARRAY = 0x18;
export const EXT_NAMED = 0x28;
export const EXT_INSTANCE = 0x29;
export const EXT_ERROR = 0x2a;
export const EXT_REGEXP = 0x2b;
export const EXT_BOXED = 0x2c;
export const EXT_RESIZABLE = 0x2d;
export const EXT_TRACKING_VIEW = 0x2e;
export const EXT_SHARED = 0x2f;
export const EXT_URL = 0x30;
export const EXT_SEARCH_PARAMS = 0x31;
export const EXT_HEADERS = 0x32;
export const EXT_TEMPORAL = 0x33;
export const EXT_BLOB = 0x34;
export const EXT_REDUCED = 0x35;
export const EXT_SERIALIZED = 0x36;
export const EXT_DOM_EXCEPTION = 0x37;
export const EXT_RAW_JSON = 0x38;
export const EXT_QUOTA_ERROR = 0x39;

/** Containers that hold packed lists. */
export const EXT_PACKED_ARRAY = 0x19;
export const EXT_PACKED_MAP = 0x1a;
export const EXT_PACKED_SET = 0x1b;

/** Functions and classes by value; these require the `code` option. */
export const EXT_FUNCTION = 0x50;
export const EXT_ENVIRONMENT = 0x51;
export const EXT_BINDINGS = 0x52;
export const EXT_BUILTIN = 0x53;

/** Wraps a whole message that contains back references or has format 2. */
export const EXT_GRAPH = 0x7f;

/** MessagePack's timestamp type, -1, as an unsigned byte. */
export const EXT_TIMESTAMP = 0xff;

/** The payloads of `EXT_CONSTANT`. */
export const CONSTANT_UNDEFINED = 0;
export const CONSTANT_HOLE = 1;

/** The newest format that `encode` writes. `EXT_GRAPH` carries the version. */
export const FORMAT_VERSION = 2;
/** The format of an envelope, which only stores write. It encloses a message of an earlier format. */
export const ENVELOPE_FORMAT = 3;
/** In the flags that follow version 2: the message contains back references. */
export const FLAG_GRAPH = 1;

/** Maximum message size, because MessagePack lengths have 32 bits. Out-of-band buffers don't count towards it. */
export const MAX_MESSAGE_BYTES = 0xffffffff;

/** Values nested deeper than this use an explicit stack, which is limited only by memory. */
export const MAX_RECURSION = 128;

/** Minimum length of a packed list. Shorter lists are always plain MessagePack. */
export const PACKED_MIN = 64;

/** Minimum size in bytes of a buffer that goes out of band instead of being copied. */
export const DEFAULT_BUFFER_THRESHOLD = 512;

/** The property that identifies a store ref. */
export const REFERENCE_MARK = Symbol.for("plasmid.ref");
/** Methods of a ref that copy it, for containers whose refs must not be released by the application. */
export const RETAIN_REFERENCE: unique symbol = Symbol.for("plasmid.retainRef");
export const BORROW_REFERENCE: unique symbol = Symbol.for("plasmid.borrowRef");
/** The method of a ref that returns its `ReferenceTarget`. */
export const DESCRIBE_REFERENCE: unique symbol = Symbol.for("plasmid.describeRef");

export interface ReferenceTarget {
  readonly id: string;
  /** Estimates the size of the object and of what it contains. */
  readonly heldBytes: () => number;
}

/** Whether an extension type is a packed list. */
export function isList(code: number): boolean {
  if (code >= EXT_DICTIONARY) return code <= EXT_SPLIT;
  return (code >= EXT_NUMBERS && code <= EXT_BACK_REFERENCES) || code === EXT_ARRAYS;
}

/** Whether `lead` is the first byte of an extension. */
export function isExt(lead: number): boolean {
  return (lead >= EXT8 && lead <= EXT32) || (lead >= FIXEXT1 && lead <= FIXEXT16);
}
