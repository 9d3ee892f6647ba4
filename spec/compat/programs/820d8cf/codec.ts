// Uses every function, class and option of the codec of the first released version.
import {
  type Callable,
  type Captures,
  type Class,
  capture,
  type DecodeOptions,
  Decoder,
  type DecoderOptions,
  decode,
  deregisterSerializer,
  type EncodeOptions,
  Encoder,
  type EncoderOptions,
  type ExplainedPart,
  type ExplainOptions,
  Explanation,
  encode,
  encodeAsync,
  explain,
  FailTuple,
  type InspectOptions,
  inspectSerializability,
  type Name,
  OpaqueName,
  OpaqueValue,
  type ReferenceEncoder,
  type ResolveOptions,
  register,
  registerModule,
  registerSerializer,
  type Serializability,
  type Serializer,
  scope,
  unregister,
  unregisterModule,
} from "plasmid/codec";

const say = (what: string, value: unknown) => console.log(`${what}:`, value);

// Out-of-band buffers, references, shared memory.
const buffers: Uint8Array[] = [];
const shared: SharedArrayBuffer[] = [];
const numbers = Float64Array.from({ length: 100 }, (_, i) => i);
const ref = { [Symbol.for("plasmid.ref")]: true };
const seen: object[] = [];
const references: ReferenceEncoder = { index: object => seen.push(object) - 1 };
const encoding: EncodeOptions = {
  buffers,
  bufferThreshold: 64,
  bufferFilter: bytes => bytes.length > 64,
  references,
  standard: false,
  code: false,
  errorStacks: false,
  shared,
};
const message = encode({ numbers, ref, counter: new SharedArrayBuffer(8), error: new RangeError("far") }, encoding);
say("encode", [buffers.length, seen.length, shared.length]);
const decoding: DecodeOptions = {
  buffers,
  references: ["the ref"],
  shared,
  maxDepth: 10,
  maxElements: 100,
  code: false,
};
const value = decode(message, decoding) as { numbers: Float64Array; ref: unknown; error: Error };
say("decode", [value.numbers[99], value.ref, value.error instanceof RangeError]);
say("encodeAsync", await (decode(await encodeAsync({ blob: new Blob(["text"]) })) as { blob: Blob }).blob.text());
say("standard", encode([1, "two", null], { standard: true }).length);

// The classes behind them.
const encoderOptions: EncoderOptions = { bufferThreshold: 64, acceptReferences: true, code: true, errorStacks: true };
const encoder = new Encoder(encoderOptions);
const bytes = encoder.encode([numbers, ref]);
say("Encoder", [encoder.buffers.length, encoder.references.length, encoder.acceptReferences]);
const target = new Uint8Array(1_000);
say("encodeInto", [encoder.encodeInto("text", target), encoder.encodeInto("long".repeat(999), target)]);
const decoderOptions: DecoderOptions = { maxDepth: 5, maxElements: 50 };
const decoder = new Decoder(decoderOptions);
say("Decoder", (decoder.decode(bytes, [new Uint8Array(numbers.buffer)], ["r"]) as unknown[])[1]);
say("decodeFrom", decoder.decodeFrom(target, 0, encoder.encodeInto("text", target), null, null));

// Names.
class Point {
  constructor(
    readonly x: number,
    readonly y: number,
  ) {}
}
const named: Callable = register("compat.Point", Point);
const point = encode(new Point(1, 2));
say("register", [named === Point, decode(point) instanceof Point]);
unregister("compat.Point");
const kept = decode(point, { unknown: "keep" }) as OpaqueValue;
say("unknown", [kept instanceof OpaqueValue, Buffer.from(encode(kept)).equals(point)]);
register("compat.Point", Point);
const type = encode(Point);
unregister("compat.Point");
say("unknown class", decode(type, { unknown: "keep" }) instanceof OpaqueName);
const resolving: ResolveOptions = {
  resolve: ({ name }: Name) => (name === "compat.Point" ? Point : undefined),
  imports: [],
};
say("resolve", decode(point, resolving) instanceof Point);
registerModule("compat/shapes", { Point });
say("registerModule", (decode(encode(new Point(3, 4))) as Point).y);
unregisterModule("compat/shapes");

// Serializers.
class Money {
  #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  get cents() {
    return this.#cents;
  }
}
const money: Serializer<Money, number> = {
  name: "compat.Money",
  serialize: m => m.cents,
  deserialize: c => new Money(c),
};
registerSerializer(Money as Class<Money>, money);
say("registerSerializer", (decode(encode([new Money(5)])) as Money[])[0]!.cents);
deregisterSerializer(Money);

// Functions by value.
const factor = 3;
const captures: Captures = scope(() => ({ factor }));
const triple = capture((n: number) => n * factor, captures);
say("capture", (decode(encode(triple, { code: true }), { code: true }) as typeof triple)(14));

// Inspection of a value: its parts, and its faults.
const explaining: ExplainOptions = { bufferThreshold: 64, code: false, depth: 2, items: 3 };
const explanation = explain({ numbers, text: "short" }, explaining);
const part: ExplainedPart = explanation.parts.find(({ how }) => how === "shared")!;
say("explain", [explanation instanceof Explanation, explanation.shared, part.path, explanation.toString().length > 50]);
const inspecting: InspectOptions = { name: "job", depth: 2, code: true, references: true, stream: null };
const found: Serializability = inspectSerializability({ wait: Promise.resolve() }, inspecting);
const [failure] = found.failures;
say("inspect", [found.ok, failure instanceof FailTuple, failure!.path, failure!.name, failure!.reason.length > 10]);
