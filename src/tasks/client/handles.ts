/** Opens the handles of shared structures that arrive in arguments and results. */

import { attempt } from "../../base/attempt.ts";
import { InvalidArgumentError, StoreNotFoundError } from "../../base/errors.ts";
import { requireModule } from "../../codec/classes/module-name.ts";
import { keptAcrossReloads } from "../../runtime/modules/hot-reload.ts";
import { attachmentOf, inspectorOf, refsOf, valuesOf } from "../../store/access.ts";
import { HANDLE_MODULES, type HandleKind, handleOpeners, handleReducer } from "../../store/handles.ts";
import { Store } from "../../store/store.ts";

interface StoreAddress {
  readonly name: string;
  readonly directory: string;
  /** Differs between stores with the same path, such as those of two machines. */
  readonly id: string;
  readonly isNode: boolean;
}

/** The stores of this thread's pools, and those that handles have opened, which close once nothing uses them. */
const known = keptAcrossReloads("storesOfHandles", () => new Set<WeakRef<Store>>());

/** Lets the handles of a store's structures use this attachment, instead of opening another. */
export function shareWithHandles(store: Store): void {
  for (const other of known) if (other.deref()?.closed !== false) known.delete(other);
  known.add(new WeakRef(store));
}

handleReducer.reduce = (kind, store, args) => {
  const [{ name }, { directory }] = [store, attachmentOf(store).segment];
  const address: StoreAddress = { name, directory, id: inspectorOf(store).id, isNode: refsOf(store).isNode };
  return [sharedHandle, [kind, address, args]];
};

/** @internal Deserializes the handle of a shared structure. Encoded data refers to this function by name. */
export function sharedHandle(kind: HandleKind, address: StoreAddress, args: never[]): object {
  // A task may import only the type.
  if (!handleOpeners.has(kind)) requireModule(`plasmid-store/${HANDLE_MODULES[kind]}`);
  const store = findStore(address) ?? openStore(address);
  if (store === undefined) {
    const what = `the ${kind} ${JSON.stringify(args[0])} is in the shared memory of another node, or its store no longer exists`;
    const advice =
      "Run the call on the node that has it, with the option near, or pass an actor, which all nodes can call";
    throw new InvalidArgumentError(what, { store: address.name }, advice);
  }
  const open = () => handleOpeners.get(kind)!(store, ...args);
  // Opening a structure uses the exchange buffer, which may hold the message that is being decoded.
  const { codec } = valuesOf(store);
  return codec.busy ? codec.reentrant(open) : open();
}

function isAt(store: Store | undefined, { directory, id }: StoreAddress): boolean {
  return (
    store?.closed === false &&
    attachmentOf(store).segment.directory === directory &&
    attempt(() => inspectorOf(store).id) === id
  );
}

function findStore(address: StoreAddress): Store | undefined {
  return [...known].map(ref => ref.deref()).findLast(store => isAt(store, address));
}

function openStore(address: StoreAddress): Store | undefined {
  // Nodes that share a machine must behave like those that don't.
  if (address.isNode) return undefined;
  try {
    const store = Store.open(address.name, { directory: address.directory, mustExist: true });
    if (!isAt(store, address)) return void store.close();
    shareWithHandles(store);
    return store;
  } catch (error) {
    if (error instanceof StoreNotFoundError) return undefined;
    throw error;
  }
}
