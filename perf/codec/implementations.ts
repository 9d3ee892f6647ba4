import { deserialize, serialize } from "bun:jsc";
import { decode, Encoder, encode } from "../../src/codec/index.ts";
import { installed } from "../run/installed.ts";

/** A serializer under test. */
export interface Implementation {
  encode(value: unknown): unknown;
  /** If absent, `encode` does the whole round trip and returns a copy of the value. */
  decode?(encoded: never): unknown;
}

/** A reusable output buffer for measuring `encodeInto`. */
const target = new Uint8Array(1 << 24);

/** Configurations of our own codec. */
export const OURS: Readonly<Record<string, () => Implementation>> = {
  plasmid: () => ({ encode: value => encode(value), decode: (bytes: Uint8Array) => decode(bytes) }),
  "plasmid, without identity": () => {
    const options = { identity: false };
    return { encode: value => encode(value, options), decode: (bytes: Uint8Array) => decode(bytes) };
  },
  "plasmid, into a kept buffer": () => {
    const encoder = new Encoder({ bufferThreshold: Number.POSITIVE_INFINITY });
    return { encode: value => target.subarray(0, encoder.encodeInto(value, target)), decode };
  },
  "plasmid, out of band": () => ({
    encode(value) {
      const buffers: Uint8Array[] = [];
      return [encode(value, { buffers }), buffers];
    },
    decode: ([bytes, buffers]: [Uint8Array, Uint8Array[]]) => decode(bytes, { buffers }),
  }),
};

/**
 * The competing serializers, each in the configuration that its documentation recommends for speed. `structuredClone`
 * and the plain copies do the round trip in one step. Packages load lazily, so that a missing one does not affect the
 * others.
 */
export const PEERS: Readonly<Record<string, () => Implementation | Promise<Implementation>>> = {
  msgpackr: () => msgpackr({}),
  "msgpackr, shared structures": () => msgpackr({ structures: [] }),
  "msgpackr, records": () => msgpackr({ structuredClone: false }),
  "bun:jsc": () => ({ encode: value => serialize(value), decode: (bytes: SharedArrayBuffer) => deserialize(bytes) }),
  JSON: () => ({ encode: value => JSON.stringify(value), decode: (text: string) => JSON.parse(text) }),
  structuredClone: () => ({ encode: value => structuredClone(value) }),
  "@msgpack/msgpack": async () => {
    const msgpack = await installed("@msgpack/msgpack", () => import("@msgpack/msgpack"));
    // Reuse the encoder and decoder. The library's README says that this is 20% faster than encode() and decode().
    const [encoder, decoder] = [new msgpack.Encoder(), new msgpack.Decoder()];
    return { encode: value => encoder.encode(value), decode: (bytes: Uint8Array) => decoder.decode(bytes) };
  },
  "cbor-x": () => cborX({}),
  "cbor-x, shared structures": () => cborX({ structures: [] }),
  seroval: async () => {
    const seroval = await installed("seroval", () => import("seroval"));
    return { encode: value => seroval.serialize(value), decode: (text: string) => seroval.deserialize(text) };
  },
  devalue: async () => {
    const devalue = await installed("devalue", () => import("devalue"));
    return { encode: value => devalue.stringify(value), decode: (text: string) => devalue.parse(text) };
  },
  "copy, warm": () => {
    const into = new Uint8Array(1 << 24);
    return {
      encode(value) {
        let at = 0;
        for (const { buffer } of value as Float64Array[]) {
          into.set(new Uint8Array(buffer), at);
          at += buffer.byteLength;
        }
      },
      decode: () => {},
    };
  },
  nobody: () => ({ encode: () => {}, decode: () => {} }),
  "copy, fresh": () => ({
    encode: value => (value as Float64Array[]).map(one => one.slice()),
    decode: (copies: Float64Array[]) => copies.map(one => one.slice()),
  }),
};

/** The entries of `PEERS` that only copy bytes or do nothing, so there is no result to check. */
export const COPIES: readonly string[] = ["copy, warm", "copy, fresh", "nobody"];

/** The text-based serializers. They reject typed arrays, or expand them into objects with one field per element. */
export const TEXT_PEERS: readonly string[] = ["JSON", "seroval", "devalue"];

async function msgpackr(options: { structures?: []; structuredClone?: false }): Promise<Implementation> {
  const { Packr } = await installed("msgpackr", () => import("msgpackr"));
  return packer(new Packr({ structuredClone: true, ...options }));
}

async function cborX(options: { structures?: [] }): Promise<Implementation> {
  // Measure cbor-x without its optional native addon, which most installations lack.
  process.env.CBOR_NATIVE_ACCELERATION_DISABLED = "true";
  const cbor = await installed("cbor-x", () => import("cbor-x"));
  return packer(new cbor.Encoder({ structuredClone: true, ...options }));
}

function packer(packr: { encode(value: unknown): Uint8Array; decode(bytes: Uint8Array): unknown }): Implementation {
  return { encode: value => packr.encode(value), decode: (bytes: Uint8Array) => packr.decode(bytes) };
}
