// This relies on JavaScriptCore passing a promise's value on without restoring any context, if `then` was
// called without a handler. It checks whether the value is thenable, so a getter runs there.
// Canary: spec/runtime/empty-context.spec.ts.

/** Calls `work` soon, without any AsyncLocalStorage value. */
export async function callWithoutContext(work: () => void): Promise<void> {
  let reads = 0;
  const probe = {
    // biome-ignore lint/suspicious/noThenProperty: see above.
    get then() {
      if (++reads === 2) work();
      return undefined;
    },
  };
  await Promise.resolve(probe).then();
}
