/** Messages about objects between nodes. Every field is validated: a peer may be faulty or run another version. */
import * as is from "../../rpc/schema.ts";
import { ClusterProtocolError, validator } from "./protocol-error.ts";

/** Maximum refs per request. */
export const MAX_REFS = 1_048_576;

/** Objects up to this size are sent inline, in the reply that describes them. */
export const INLINE_BYTES = 65_536;

/** Length in 32-bit words of a ref that names its node: slot (1 word), object id (4) and node id (2). */
export const REMOTE_WORDS = 7;

/** Length in 32-bit words of a ref without a node id: slot (1 word) and object id (4). */
export const REF_WORDS = 5;

export const isRefs = (words: number) =>
  is.where(is.instanceOf<Uint32Array>(Uint32Array), ({ length }) => length % words === 0 && length / words <= MAX_REFS);
const refs = isRefs(REF_WORDS);

const isSealed = is.object({
  state: is.oneOf("sealed"),
  /** Size of the encoded value in bytes, excluding its buffers. */
  inband: is.count,
  /** The lengths of the buffers. */
  buffers: is.array(is.count),
  /** The format of the encoded value. Default: 1. */
  format: is.optional(is.count),
  /** The refs that the value contains, seven words each. */
  references: isRefs(REMOTE_WORDS),
  /** The encoded value and the buffers, if they are small. */
  payload: is.optional(is.instanceOf<Uint8Array>(Uint8Array)),
});

/** The reply for one ref. `failed` means that the node has the object but cannot read it. */
export type ObjectAnswer =
  | is.Shape<typeof isSealed>
  | { state: "freed" | "lost" | "unsealed" }
  | { state: "failed"; reason: string };
const isObjectAnswer = is.union<ObjectAnswer>(
  is.where(
    isSealed,
    ({ inband, buffers, payload }) => !payload || payload.length === buffers.reduce((a, b) => a + b, inband),
  ),
  is.object({ state: is.oneOf("freed", "lost", "unsealed") }),
  is.object({ state: is.oneOf("failed"), reason: is.string }),
);

/** Replies for many refs. To save overhead, small objects without buffers or refs are concatenated in `payload`. */
export type PackedAnswers = is.Shape<typeof isPackedAnswers>;
const isPackedAnswers = is.object({
  /** For each ref, the length of its encoded value in `payload`, or -1 if its reply is the next entry of `objects`. */
  small: is.instanceOf<Int32Array>(Int32Array),
  payload: is.instanceOf<Uint8Array>(Uint8Array),
  objects: is.array(isObjectAnswer),
});
const checkPackedAnswers = validator("descriptions of objects", isPackedAnswers);

/** `POST /v1/cluster/references`: refs to objects on the receiving node, five words each. */
export type ReferencesRequest = is.Shape<typeof isReferencesRequest>;
const isReferencesRequest = is.object({
  /** Sequence number of the sender's request. */
  at: is.count,
  /** True if `add` and `cache` list all of the sender's refs. */
  whole: is.boolean,
  /** Objects that the sender needs. */
  add: refs,
  /** Objects of which the sender has only evictable copies. The sender wants a notice when they are freed. */
  cache: refs,
  drop: refs,
  /** Objects that the sender has freed cluster-wide. */
  free: refs,
});
export const checkReferencesRequest = validator("an update of references", isReferencesRequest);

/**
 * Validates `POST /v1/cluster/objects`, with which a peer asks for objects. `at` is the request's sequence number, and
 * `format` the latest message format that the peer can read: 1 if it is missing.
 */
export const checkObjectsRequest = validator(
  "a request for objects",
  is.object({ refs, at: is.count, format: is.optional(is.count) }),
);

/**
 * Validates `POST /v1/cluster/freed` and `.../ready`, which list the sender's freed or newly sealed objects. The first
 * may also list versions of collections, and their parts, that have `ended` without a free.
 */
export const checkRefsMessage = validator("a list of refs", is.object({ refs, ended: is.optional(refs) }));

/** Selects the refs to one node's objects from `remotes` (seven words each), and returns them as five words each. */
export function refsHomedAt(node: string, remotes: Uint32Array): Uint32Array {
  if (remotes.length === 0) return remotes;
  const low = Number.parseInt(node.slice(8), 16);
  const high = Number.parseInt(node.slice(0, 8), 16);
  const refs = new Uint32Array((remotes.length / REMOTE_WORDS) * REF_WORDS);
  let count = 0;
  for (let at = 0; at < remotes.length; at += REMOTE_WORDS) {
    if (remotes[at + 5] !== low || remotes[at + 6] !== high) continue;
    for (let word = 0; word < REF_WORDS; word++) refs[count++] = remotes[at + word]!;
  }
  return refs.subarray(0, count);
}

const NO_REFERENCES = new Uint32Array(0);

/** Validates the reply to a request for `count` refs. @throws ClusterProtocolError */
export function checkObjectAnswers(body: unknown, count: number): PackedAnswers {
  const answers = checkPackedAnswers(body);
  const { small, payload, objects } = answers;
  let bytes = 0;
  let others = 0;
  for (const length of small) {
    if (length < 0) others++;
    else bytes += length;
  }
  if (small.length === count && bytes === payload.length && others === objects.length) return answers;
  throw new ClusterProtocolError(`the lengths in the reply do not add up to ${count} objects`);
}

/** Returns one answer for each ref. */
export function unpackAnswers({ small, payload, objects }: PackedAnswers): ObjectAnswer[] {
  let at = 0;
  let others = 0;
  return Array.from(small, (inband): ObjectAnswer => {
    if (inband < 0) return objects[others++]!;
    at += inband;
    return {
      state: "sealed",
      inband,
      buffers: [],
      references: NO_REFERENCES,
      payload: payload.subarray(at - inband, at),
    };
  });
}
