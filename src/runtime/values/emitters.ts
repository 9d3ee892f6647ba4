// An EventEmitter keeps some of its state under unique symbols, which differ between processes and runtimes. Only the
// option `captureRejections` is worth sending: the reader takes the rest from an emitter of its own.

import type { EventEmitter } from "node:events";

/** The key in messages of an emitter's option `captureRejections`. */
export const CAPTURE_REJECTIONS = "plasmid.captureRejections";

interface Sample {
  readonly emitter: EventEmitter;
  /** In newer versions of Node.js, a list of listeners has a symbol too. */
  readonly listeners: object;
}

function createSample(captureRejections: boolean): Sample {
  const emitter = new (process.getBuiltinModule("node:events").EventEmitter)({ captureRejections });
  emitter.on("event", createSample).on("event", createSample);
  return { emitter, listeners: Reflect.get(emitter, "_events").event };
}

let capturing: Sample | undefined;

const ownValue = (object: object, key: PropertyKey): unknown => Object.getOwnPropertyDescriptor(object, key)?.value;

/** Returns the key under which an own property is sent, or null if the reader's runtime provides the property. */
export function portableKey(owner: object, key: string | symbol): string | symbol | null {
  if (typeof key === "string" && key !== "emit") return key;
  if (!("_events" in owner || Array.isArray(owner)) || isResource(owner)) return key;
  capturing ??= createSample(true);
  const { emitter, listeners } = capturing;
  if (!Object.hasOwn(Array.isArray(owner) ? listeners : emitter, key)) return key;
  // Bun captures rejections by shadowing the method.
  if (key === "emit") return ownValue(owner, key) === emitter.emit ? null : key;
  return ownValue(emitter, key) === true ? CAPTURE_REJECTIONS : null;
}

/**
 * The runtime's emitters whose copy would be cut off from a socket, process or context, and that may have nothing else
 * to be refused for. Testing for a method first avoids loading the modules.
 */
const RESOURCES = [
  ["pipe", "node:stream", "Stream"],
  ["listen", "node:net", "Server"],
  ["addRequest", "node:http", "Agent"],
  ["spawn", "node:child_process", "ChildProcess"],
  ["isDead", "node:cluster", "Worker"],
  ["emitDestroy", "node:events", "EventEmitterAsyncResource"],
] as const;

function isResource(object: object): boolean {
  return RESOURCES.some(([method, module, name]) => {
    try {
      // bun-ignore TS100064: if `bun compile` has left the module out, the program has none of its objects.
      return method in object && object instanceof Reflect.get(process.getBuiltinModule(module), name);
    } catch {
      return false;
    }
  });
}

const restoredTables = new WeakSet<object>();

/** Adds the properties that `portableKey` has left out or renamed. */
export function restoreEmitter(object: object, captureRejections: boolean): void {
  if (!("emit" in object)) return;
  const { emitter, listeners } = createSample(captureRejections);
  addMissing(object, emitter, [...Object.getOwnPropertySymbols(emitter), "emit"]);
  const events = ownValue(object, "_events");
  if (typeof events !== "object" || events === null) return;
  // A hostile message could give many emitters the same large table, or a view with millions of keys.
  if (restoredTables.has(events) || Object.getPrototypeOf(events) !== null) return;
  restoredTables.add(events);
  for (const name of Reflect.ownKeys(events)) {
    const list = ownValue(events, name);
    if (Array.isArray(list)) addMissing(list, listeners, Object.getOwnPropertySymbols(listeners));
  }
}

function addMissing(target: object, source: object, keys: readonly (string | symbol)[]): void {
  for (const key of keys) {
    const descriptor = Object.getOwnPropertyDescriptor(source, key);
    if (descriptor !== undefined && !Object.hasOwn(target, key)) Reflect.defineProperty(target, key, descriptor);
  }
}
