// Path syntax: `$` is the root, then `.name`, `["odd name"]`, `[3]`, `.get("key")` for a Map, `.values()[3]` for a Set.

/** Formats the path segment for child `index`. For a value in a map, `key` is the key that precedes it. */
export type Step = (index: number, key: unknown) => string;

const IDENTIFIER = /^[A-Za-z_$][\w$]*$/;
const MAX_KEY_LENGTH = 60;
const SHOWN_STEPS = 40;

export const elementStep: Step = index => `[${index}]`;

/** The segment for an object's property. A key has no segment, so its errors are reported at the object. */
export const memberStep: Step = (index, key) => {
  if (index % 2 === 0) return "";
  return typeof key === "string" && IDENTIFIER.test(key) ? `.${key}` : `[${showKey(key)}]`;
};

/** The segment for a Map's key or value. */
export const entryStep: Step = (index, key) => {
  if (index % 2 === 0) return `.keys()[${index / 2}]`;
  const plain = key === null || ["string", "number", "boolean", "bigint"].includes(typeof key);
  return plain ? `.get(${showKey(key)})` : `.values()[${(index - 1) / 2}]`;
};

/** The segment for a Set's member. */
export const valueStep: Step = index => `.values()[${index}]`;

/** Joins segments into a path, eliding the middle of a very long one. */
export function formatPath(allSteps: readonly string[]): string {
  const steps = allSteps.filter(step => step !== "");
  if (steps.length <= SHOWN_STEPS) return `$${steps.join("")}`;
  const half = SHOWN_STEPS / 2;
  const left = steps.slice(0, half).join("");
  return `$${left}…(${steps.length - SHOWN_STEPS} steps)…${steps.slice(-half).join("")}`;
}

export function showKey(key: unknown): string {
  if (typeof key !== "string") return String(key);
  return JSON.stringify(key.length <= MAX_KEY_LENGTH ? key : `${key.slice(0, MAX_KEY_LENGTH)}…`);
}
