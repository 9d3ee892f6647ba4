// No API tells which async functions await a promise, but stack traces list them. Canary: spec/tasks/actors/deadlocks.spec.ts.

/** Returns the function names in a stack trace, innermost first. Those that await the one before begin with "async ". */
export function frameNames({ stack }: Error): string[] {
  return typeof stack === "string" ? Array.from(stack.matchAll(/^ +at ((?:async )?\S*)/gm), ([, name]) => name!) : [];
}

/** The name that a stack trace has for a call of `method` on `object`. */
export function methodFrameName(object: object, method: { readonly name: string }): string {
  return process.versions.bun === undefined ? `${object.constructor?.name}.${method.name}` : method.name;
}
