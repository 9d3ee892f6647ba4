import { PlasmidError } from "../../base/errors.ts";

/** Marks an error that a value stands for, such as the failure of a task. A decoder that reads such a value throws the error itself. */
const STORED: unique symbol = Symbol("plasmid.stored");

/** Returns the error. A printed error does not show the mark. */
export function storedError<E extends PlasmidError>(error: E): E {
  return Object.defineProperty(error, STORED, { value: true });
}

export function isStoredError(error: unknown): boolean {
  return error instanceof PlasmidError && STORED in error;
}
