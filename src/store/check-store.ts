import { showValue } from "../base/arguments.ts";
import { InvalidArgumentError } from "../base/errors.ts";
import { PEERS_ADVICE } from "../base/package-root.ts";
import { isOfClass, isOfOtherCopy } from "../runtime/modules/hot-reload.ts";
import { Store } from "./store.ts";

/** @throws InvalidArgumentError if the argument is not a Store. */
export function checkStore(store: Store): Store {
  if (isOfClass(store, Store.prototype)) return store;
  const [what, advice] = isOfOtherCopy(store, Store.prototype)
    ? [
        `the store belongs to another copy of plasmid-store`,
        `open it again with Store.open() of this copy. ${PEERS_ADVICE}`,
      ]
    : [`the store is ${showValue(store)}`, "pass the result of Store.open()"];
  throw new InvalidArgumentError(what, {}, advice);
}
