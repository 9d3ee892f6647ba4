export interface Decoder {
  readonly encoding: string;
  decode(bytes: Uint8Array, options: { stream: boolean }): string;
}

export interface DecoderOptions {
  readonly fatal?: boolean;
  readonly ignoreBOM?: boolean;
}

/** The encodings of which this runtime lacks some characters. Their bytes count as invalid. */
export const INCOMPLETE_ENCODINGS: readonly string[] = [];

/** Returns a decoder whose text is that of the WHATWG Encoding Standard. */
export function standardDecoder(encoding: string, options?: DecoderOptions): Decoder {
  return new TextDecoder(encoding as Bun.Encoding, options);
}
