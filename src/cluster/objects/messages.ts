/** Messages about objects between nodes. Every field is validated: a peer may be faulty. */

import { formatOf } from "../../codec/wire/header.ts";
import * as is from "../../rpc/schema.ts";
import { refCount, remoteRefCount } from "../../store/remote/remote-refs.ts";
import { ClusterProtocolError, validator } from "./protocol-error.ts";

/** Maximum refs per request. */
export const MAX_REFS = 1_048_576;

/** Objects up to this size are sent inline, in the reply that describes them. */
export const INLINE_BYTES = 65_536;

/** Length of the checksum that follows each chunk of a payload. */
export const SUM_BYTES = 8;

const isPacked = (countOf: (list: Uint32Array) => number) =>
  is.where(
    is.instanceOf<Uint32Array>(Uint32Array),
    list => Number.isInteger(countOf(list)) && countOf(list) <= MAX_REFS,
  );
export const isRefList = isPacked(refCount);
export const isRemoteRefList = isPacked(remoteRefCount);

/** A request for an object's bytes, which are too many to be inlined. */
export interface PayloadRequest {
  /** The object's slot on the source node, or 0 if unknown. */
  readonly slot: number;
  /** The object id, as 32 hexadecimal digits. */
  readonly id: string;
  /** The message format. A store may hold a copy that was converted for a node of 0.2 or 0.3, and has other bytes. */
  readonly format: number;
  /** Offset to resume from, a multiple of CHUNK_BYTES. */
  readonly from: number;
}

const isSealed = is.object({
  state: is.oneOf("sealed"),
  /** Size of the encoded value in bytes, excluding its buffers. */
  inband: is.count,
  /** The lengths of the buffers. */
  buffers: is.array(is.count),
  /** The format of the encoded value. */
  format: is.count,
  /** Set for the result of a call, which may overflow on any node. */
  isResult: is.optional(is.boolean),
  /** The refs that the value contains. */
  references: isRemoteRefList,
  /** The encoded value and the buffers, if they are small. */
  payload: is.optional(is.instanceOf<Uint8Array>(Uint8Array)),
});

/** The reply for one ref. `failed` means that the node has the object but cannot read it. */
export type ObjectAnswer =
  is.Shape<typeof isSealed> | { state: "freed" | "lost" | "unsealed" } | { state: "failed"; reason: string };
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

/** `POST /v1/cluster/references`: refs to objects on the receiving node. */
export type ReferencesRequest = is.Shape<typeof isReferencesRequest>;
const isReferencesRequest = is.object({
  /** Sequence number of the sender's request. */
  at: is.count,
  /** True if `add` and `cache` list all of the sender's refs. */
  whole: is.boolean,
  /** Objects that the sender needs. */
  add: isRefList,
  /** Objects of which the sender has only evictable copies. The sender wants a notice when they are freed. */
  cache: isRefList,
  drop: isRefList,
  /** Objects that the sender has freed cluster-wide. */
  free: isRefList,
});
export const checkReferencesRequest = validator("an update of references", isReferencesRequest);

/** Validates `POST /v1/cluster/objects`, with which a peer asks for objects. `at` is the request's sequence number. */
export const checkObjectsRequest = validator("a request for objects", is.object({ refs: isRefList, at: is.count }));

/**
 * Validates `POST /v1/cluster/freed` and `.../ready`, which list the sender's freed or newly sealed objects. The first
 * may also list, in `ended`, the containers and the parts of collections that are gone without having been freed.
 */
export const checkRefsMessage = validator(
  "a list of refs",
  is.object({ refs: isRefList, ended: is.optional(isRefList) }),
);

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
      format: formatOf(payload, at - inband, at),
      references: NO_REFERENCES,
      payload: payload.subarray(at - inband, at),
    };
  });
}
