/** `bun:test` for Node.js, on Jest's `expect`. It only collects the tests, which run.ts runs. */
import { createRequire } from "node:module";
import { format, inspect, types } from "node:util";

const require = createRequire(import.meta.url);
const { expect: jestExpect } = require("expect") as typeof import("expect");
const mocks = require("jest-mock") as typeof import("jest-mock");

type Work = () => unknown;
type Hook = "beforeAll" | "afterAll" | "beforeEach" | "afterEach";

export interface Test {
  readonly name: string;
  readonly work: Work;
  readonly isSkipped: boolean;
  readonly timeoutMs: number | undefined;
}

export interface Group {
  readonly name: string;
  readonly isSkipped: boolean;
  readonly items: (Group | Test)[];
  readonly hooks: Record<Hook, Work[]>;
}

function newGroup(name: string, isSkipped: boolean): Group {
  return { name, isSkipped, items: [], hooks: { beforeAll: [], afterAll: [], beforeEach: [], afterEach: [] } };
}

export const file: Group = newGroup("", false);
let current = file;

type Add = (name: string, work: Work, isSkipped: boolean, timeoutMs?: number) => void;
type Timeout = number | { timeout?: number };

/** Adds `skip`, `if`, `skipIf` and `each`. */
function withModifiers(add: Add, isSkipped = false): unknown {
  const declare = (name: string, work: Work, timeout?: Timeout) =>
    add(name, work, isSkipped || current.isSkipped, typeof timeout === "object" ? timeout.timeout : timeout);
  const each =
    (rows: readonly unknown[]) => (title: string, work: (...args: unknown[]) => unknown, timeout?: Timeout) => {
      for (const row of rows) {
        const args: unknown[] = Array.isArray(row) ? row : [row];
        const left = [...args];
        const name = title.replace(/%[sdipjof]/g, mark => format(mark.replace("p", "j"), left.shift()));
        declare(name, () => work(...args), timeout);
      }
    };
  const skipIf = (skips: unknown) => withModifiers(add, isSkipped || Boolean(skips));
  Object.defineProperty(declare, "skip", { get: () => skipIf(true) });
  return Object.assign(declare, { each, skipIf, if: (runs: unknown) => skipIf(!runs) });
}

export const test = withModifiers((name, work, isSkipped, timeoutMs) => {
  current.items.push({ name, work, isSkipped, timeoutMs });
});

export const it = test;

export const describe = withModifiers((name, declareTests, isSkipped) => {
  const outer = current;
  current = newGroup(name, isSkipped);
  outer.items.push(current);
  declareTests();
  current = outer;
});

const hook = (name: Hook) => (work: Work) => void current.hooks[name].push(work);

export const beforeAll = hook("beforeAll");
export const afterAll = hook("afterAll");
export const beforeEach = hook("beforeEach");
export const afterEach = hook("afterEach");

/** The matchers that Bun adds to Jest's. */
const MATCHERS: Record<string, (value: never, ...args: never[]) => boolean> = {
  toBeWithin: (value: number, from: number, to: number) => value >= from && value < to,
  toStartWith: (value: string, start: string) => value.startsWith(start),
  toEndWith: (value: string, end: string) => value.endsWith(end),
  toBeString: value => typeof value === "string",
  toBeNumber: value => typeof value === "number",
  toBeFunction: value => typeof value === "function",
  toBeObject: value => typeof value === "object" && value !== null,
  toContainAnyKeys: (value: object, keys: string[]) => keys.some(key => Object.hasOwn(value, key)),
};

for (const [name, passes] of Object.entries(MATCHERS)) {
  const matcher = (value: unknown, ...args: unknown[]) => ({
    pass: passes(value as never, ...(args as never[])),
    message: () => `${name}(${args.map(arg => inspect(arg))}) of ${inspect(value)}`,
  });
  jestExpect.extend({ [name]: matcher });
}

// Jest compares typed arrays one element at a time, which takes seconds for a megabyte. Equal bytes are enough.
jestExpect.addEqualityTesters([
  (a: unknown, b: unknown) => {
    if (!types.isTypedArray(a) || !types.isTypedArray(b) || a.length < 1000) return undefined;
    const bytesOf = (view: ArrayBufferView) => new Uint8Array(view.buffer, view.byteOffset, view.byteLength);
    const isSameType = Object.getPrototypeOf(a) === Object.getPrototypeOf(b);
    return (isSameType && b.length > 0 && Buffer.compare(bytesOf(a), bytesOf(b)) === 0) || undefined;
  },
]);

function unreachable(why = "unreachable"): never {
  throw new Error(why);
}

/** Drops Bun's second argument, a label. */
export const expect = Object.assign((value: unknown) => jestExpect(value), jestExpect, { unreachable });

/** Only the type checker evaluates these. */
export const expectTypeOf = () => ({ toEqualTypeOf() {} });

const mocker = new mocks.ModuleMocker(globalThis);

export const spyOn = mocker.spyOn.bind(mocker);
export const mock = Object.assign(mocker.fn.bind(mocker), { restore: () => mocker.restoreAllMocks() });

let clock: import("@sinonjs/fake-timers").Clock | undefined;

/** The fake timers are those of Jest and Vitest. */
export const jest = {
  fn: mock,
  useFakeTimers(): void {
    jest.useRealTimers();
    const { install } = require("@sinonjs/fake-timers") as typeof import("@sinonjs/fake-timers");
    clock = install({ now: Date.now(), toNotFake: ["nextTick", "queueMicrotask"] });
  },
  useRealTimers(): void {
    clock?.uninstall();
    clock = undefined;
  },
  advanceTimersByTime: (ms: number): void => void clock!.tick(ms),
};

export function setSystemTime(time?: Date | number): void {
  clock?.setSystemTime(time);
}

/** The runner's timeout is long enough. */
export function setDefaultTimeout(): void {}
