import { shown } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { isOfClass, isOfOtherCopy } from "../engine/hot-reload.ts";
import { Store } from "./store.ts";

/** @throws InvalidArgumentError if the argument is not a Store. @throws InvalidArgumentError if it is no store. */
export function checkStore(store: Store): Store {
  if (isOfClass(store, Store.prototype)) return store;
  const [what, advice] = isOfOtherCopy(store, Store.prototype)
    ? [`the store is of another copy of plasmid-store`, "open it again with Store.open() of this copy"]
    : [`the store is ${shown(store)}`, "pass what Store.open() gave"];
  throw new InvalidArgumentError(what, {}, advice);
}
