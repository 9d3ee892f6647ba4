/** Composable type guards for messages from other processes. Import as `* as is`. */
import { lookUpTag, type Message, type MessageTable } from "./dispatch.ts";

export type Schema<T> = (value: unknown) => value is T;

/** Maps each key of `T` to its schema. All keys are required, so the compiler catches a missing schema. */
export type Schemas<T> = { readonly [Key in keyof T]-?: Schema<T[Key]> };

/** The type that a schema accepts. */
export type Infer<S> = S extends Schema<infer T> ? T : never;

/** The type that an object schema accepts, with read-only fields. Those that may be undefined are optional. */
export type Shape<S, T = Infer<S>> = Readonly<
  Partial<T> & { [K in keyof T as undefined extends T[K] ? never : K]: T[K] }
>;

const isObject = (value: unknown): value is Record<string, unknown> => typeof value === "object" && value !== null;

export const anything = (_: unknown): _ is unknown => true;
export const never = (_: unknown): _ is never => false;
export const absent = (value: unknown) => value === undefined;
export const string = (value: unknown) => typeof value === "string";
export const boolean = (value: unknown) => typeof value === "boolean";
export const number = (value: unknown) => typeof value === "number";

/** A non-negative safe integer. */
export const count = where(number, value => Number.isSafeInteger(value) && value >= 0);

/** Narrows a schema with a further condition. */
export function where<T>(schema: Schema<T>, condition: (value: T) => boolean): Schema<T> {
  return (value): value is T => schema(value) && condition(value);
}

export function oneOf<const T>(...values: T[]): Schema<T> {
  return (value): value is T => values.includes(value as T);
}

export function instanceOf<T>(type: new (...args: never[]) => T): Schema<T> {
  return (value): value is T => value instanceof type;
}

export function optional<T>(schema: Schema<T>): Schema<T | undefined> {
  return (value): value is T | undefined => value === undefined || schema(value);
}

export function union<T>(...schemas: Schema<T>[]): Schema<T> {
  return (value): value is T => schemas.some(schema => schema(value));
}

export function array<T>(item: Schema<T>, minLength = 0, maxLength = Number.POSITIVE_INFINITY): Schema<T[]> {
  return (value): value is T[] =>
    Array.isArray(value) && value.length >= minLength && value.length <= maxLength && value.every(item);
}

/** Returns a schema for an object with arbitrary keys, whose values all match `item`. */
export function record<T>(item: Schema<T>): Schema<Record<string, T>> {
  return (value): value is Record<string, T> => isObject(value) && Object.values(value).every(item);
}

/** Returns a schema for an object with these fields. Unknown fields are allowed: a later release may add some. */
export function object<T>(fields: Schemas<T>): Schema<T> {
  const entries = Object.entries<Schema<unknown>>(fields);
  return (value): value is T => isObject(value) && entries.every(([key, schema]) => schema(value[key]));
}

/** Returns a schema for a union of messages. A message's first key that appears in `schemas` selects its schema. */
export function tagged<Table extends MessageTable<Table>>(schemas: Schemas<Table>): Schema<Message<Table>> {
  const byTag = new Map(Object.entries<Schema<unknown>>(schemas));
  return (value): value is Message<Table> => isObject(value) && lookUpTag(byTag, value)?.(value) === true;
}
