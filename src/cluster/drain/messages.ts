/** Messages that a draining node sends to the others. */

import * as is from "../../rpc/schema.ts";
import { remoteRefCount } from "../../store/remote/remote-refs.ts";
import { isRefList, isRemoteRefList } from "../objects/messages.ts";
import { validator } from "../objects/protocol-error.ts";

export const DrainPath = {
  SURVEY: "/v1/cluster/survey",
  ADOPT: "/v1/cluster/adopt",
  ADOPT_NAMES: "/v1/cluster/adopt-names",
  MOVED: "/v1/cluster/moved",
} as const;

/** The other nodes that the draining node counts as alive. It may learn of a death before the asked node does. */
export const checkSurveyRequest = validator("the living nodes", is.array(is.string));

/** A node's reply to `SURVEY`: what it needs, and what it can take. */
export type Survey = is.Shape<typeof isSurvey>;
const isSurvey = is.object({
  /** The objects that it retains whose home is either the draining node or a node that has left. */
  needs: isRefList,
  /** Bytes of memory that are free, evictable, or reserved for objects that are still arriving. */
  room: is.count,
  spills: is.boolean,
  isDraining: is.boolean,
  epoch: is.string,
});
export const checkSurvey = validator("a survey", isSurvey);

export const checkAdoptRequest = validator(
  "objects to adopt",
  is.where(
    is.object({
      refs: isRemoteRefList,
      /** How long each object must stay pinned: 0, milliseconds, or Infinity. */
      pinMs: is.array(is.union(is.count, is.oneOf(Number.POSITIVE_INFINITY))),
    }),
    ({ refs, pinMs }) => remoteRefCount(refs) === pinMs.length,
  ),
);

export type AdoptReply = is.Shape<typeof isAdoptReply>;
const isAdoptReply = is.object({
  /** Each object's slot on its new home, or 0 if it has not arrived yet. */
  slots: is.array(is.count),
  /** Why the node cannot adopt the remaining objects. */
  refusal: is.optional(is.string),
});
export const checkAdoptReply = validator("the slots of adopted objects", isAdoptReply);

/** Published names with their ref strings. */
export const checkNames = validator("names to adopt", is.array(is.object({ name: is.string, text: is.string })));

/** Refs that name the new homes of their objects. */
export const checkMoves = validator("moved objects", isRemoteRefList);
