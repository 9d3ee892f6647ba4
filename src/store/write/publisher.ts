import type { Eager } from "../../base/async/eager.ts";
import { InvalidArgumentError } from "../../base/errors.ts";
import type { ClusterNames } from "../cluster-client/cluster-names.ts";
import type { PutOptions } from "../options.ts";
import type { Refs } from "../refs.ts";
import type { MeasuredObject } from "./object-writer.ts";

/** Runs a put, and then publishes its name. */
export type Publisher = (put: Eager<MeasuredObject>) => Eager<MeasuredObject>;

/** @throws InvalidArgumentError without a name */
export function publisherOf(
  { refs, name: store }: { readonly name: string; readonly refs: Refs },
  clusterNames: ClusterNames,
  { name, replace = false }: PutOptions,
): Publisher {
  if (name === undefined)
    throw new InvalidArgumentError("`anywhere` requires a name", { store }, "pass the `name` option");
  return function* (put) {
    // Other nodes resolve the name to the replaced version until the directory has the new one, so keep it until then.
    using _ = replace ? refs.find(name) : undefined;
    const stored = yield* put;
    try {
      yield clusterNames.publish(name, stored.ref, replace);
    } catch (error) {
      // Free the local name, so that the put can be retried.
      if (!replace) refs.free(stored.ref);
      throw error;
    }
    return stored;
  };
}
