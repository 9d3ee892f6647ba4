/** The codec: MessagePack, with extensions for values that are not plain data. */
import "./classes/builtin-errors.ts";
import { observeEncoders } from "./encoder.ts";
import { debugLog } from "./inspect/debug-log.ts";

export type { Callable, Name } from "./classes/callable.ts";
export { register, registerModule, unregister, unregisterModule } from "./classes/names.ts";
export { OpaqueName, OpaqueValue } from "./classes/opaque.ts";
export type { ResolveOptions } from "./classes/resolver.ts";
export { type Class, deregisterSerializer, registerSerializer, type Serializer } from "./classes/serializers.ts";
export { type DecodeOptions, decode } from "./decode.ts";
export { Decoder, type DecoderOptions } from "./decoder.ts";
export { type EncodeOptions, encode, encodeAsync } from "./encode.ts";
export { Encoder, type EncoderOptions } from "./encoder.ts";
export { type Captures, capture, scope } from "./functions/capture.ts";
export { type ExplainedPart, type ExplainOptions, Explanation, explain } from "./inspect/explain.ts";
export { FailTuple } from "./inspect/failure.ts";
export { type InspectOptions, inspectSerializability, type Serializability } from "./inspect/serializability.ts";
export type { ReferenceEncoder } from "./tables/back-reference-writer.ts";
export { DecodeError, EncodeError } from "./wire/errors.ts";

const debug = +(process.env.PLASMID_CODEC_DEBUG ?? 0);
if (debug > 0) observeEncoders(debugLog(debug));
