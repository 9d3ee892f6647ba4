import { InvalidArgumentError } from "../../base/errors.ts";
import type { ObjectRef } from "../../object/ref.ts";
import type { ClusterNames } from "../cluster-client/cluster-names.ts";
import type { PutOptions } from "../options.ts";
import type { Refs } from "../refs.ts";

/** Returns the function that publishes an object's name after its put. @throws InvalidArgumentError without a name */
export function publisherOf(
  { refs, name: store }: { readonly name: string; readonly refs: Refs },
  clusterNames: ClusterNames,
  { name, replace = false }: PutOptions,
): <R extends ObjectRef>(ref: R) => Promise<R> {
  if (name === undefined)
    throw new InvalidArgumentError("`anywhere` requires a name", { store }, "pass the `name` option");
  // Other nodes resolve the name to the replaced version until the directory has the new one, so keep it until then.
  const replaced = replace ? refs.find(name) : undefined;
  return async ref => {
    using _ = replaced;
    try {
      await clusterNames.publish(name, ref, replace);
    } catch (error) {
      // Free the local name, so that the put can be retried.
      if (!replace) refs.free(ref);
      throw error;
    }
    return ref;
  };
}
