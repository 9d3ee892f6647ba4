import { keptWhenHot } from "../../runtime/modules/hot-reload.ts";

/** The checked options of `current` or `follow` that say how versions retire. */
export interface Retirement {
  /** Infinity if versions are never retired. */
  readonly retireAfterMs: number;
  readonly unsafeReuse: boolean;
}

/** Throws a `RetiredError` that reports the name whose version was retired. */
export type FailRetired = () => never;

/** The buffers that `retireAfter` has detached. */
export const retiredBuffers: WeakMap<ArrayBufferLike, FailRetired> = keptWhenHot("retired", () => new WeakMap());

/** Whether a view's buffer is detached. Such a view has length 0, and its elements read as undefined. */
export function isDetachedView(view: ArrayBufferView & { readonly length: number }): boolean {
  return view.length === 0 && (view.buffer as ArrayBuffer).detached;
}

/** @throws RetiredError if `retireAfter` has detached the view */
export function checkNotRetired(view: ArrayBufferView): void {
  retiredBuffers.get(view.buffer)?.();
}
