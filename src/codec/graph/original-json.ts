import { attempt } from "../../base/attempt.ts";
import { isObject } from "../classes/intrinsics.ts";

type ToJson = (key: string) => unknown;

export function toJsonOf(value: unknown): ToJson | undefined {
  const method: unknown = isObject(value) ? attempt(() => Reflect.get(value, "toJSON")) : undefined;
  return typeof method === "function" ? (method as ToJson) : undefined;
}

/** What an object's `toJSON` shows. A copy that lacks the method must not show more, such as a token that it hides. */
export class OriginalJson {
  readonly #original: object;
  /** Empty if the method throws. */
  readonly #json: Record<string, unknown>;

  constructor(original: object) {
    this.#original = original;
    this.#json = Object(attempt(() => toJsonOf(original)!.call(original, "")));
  }

  /** Makes the properties of a copy non-enumerable that the JSON omits or changes, and returns their keys. */
  conceal(copy: object): string[] {
    const keys = Object.keys(copy).filter(key => !this.#shows(this.#original, key));
    for (const key of keys) Object.defineProperty(copy, key, { enumerable: false });
    return keys;
  }

  /** Whether the `toJSON` of `other`, which the original has overridden, would show more. */
  isExceededBy(other: object): boolean {
    const method = toJsonOf(other);
    if (method === undefined || method === toJsonOf(this.#original)) return false;
    const json = attempt(() => method.call(this.#original, ""));
    return !isObject(json) || !Object.keys(json).every(key => this.#shows(json, key));
  }

  #shows(holder: object, key: string): boolean {
    const isSame = () => {
      if (!Object.prototype.propertyIsEnumerable.call(this.#json, key)) return false;
      const [shown, value]: unknown[] = [this.#json[key], Reflect.get(holder, key)];
      return Object.is(shown, value) || JSON.stringify(shown) === JSON.stringify(value);
    };
    return attempt(isSame) === true;
  }
}
