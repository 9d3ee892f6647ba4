import { expect, test } from "bun:test";
import { capture, decode, encode } from "../../../src/codec/index.ts";
import { InertDecoder } from "../../../src/codec/inert-decoder.ts";
import { encodeError } from "../refused.ts";

const code = { code: true };
const send = <T>(value: T): T => decode(encode(value, code), code) as T;

const cart = () => ({
  items: [] as number[],
  add(item: number) {
    this.items.push(item);
  },
  get count() {
    return this.items.length;
  },
});
type Cart = ReturnType<typeof cart>;

const temperature = () => ({
  kelvin: 273,
  get celsius() {
    return this.kelvin - 273;
  },
  set celsius(degrees) {
    this.kelvin = Math.round(degrees) + 273;
  },
});

const PLACES: Record<string, (value: Cart) => Cart> = {
  alone: send,
  "sent twice": value => send(send(value)),
  frozen: value => send(Object.freeze(value)),
  "without a prototype": value => send(Object.setPrototypeOf(value, null)),
  "as an instance": value => send(Object.setPrototypeOf(value, class {}.prototype)),
  "with a hidden, fixed getter": value =>
    send(Object.defineProperty(value, "count", { enumerable: false, configurable: false })),
  "among records of its shape": value =>
    send(Array.from({ length: 200 }, (_, i) => (i === 77 ? value : { ...value })))[77]!,
  "deeply nested": value =>
    (send(Array.from({ length: 500 }).reduce(inner => [inner], value)) as Cart[]).flat(500 as 1)[0]!,
  captured: value =>
    send(
      capture(
        () => value,
        () => ({ value }),
      ),
    )(),
  "rewritten without its code": value => decode(encode(new InertDecoder().decode(encode(value, code))), code) as Cart,
};

for (const [place, through] of Object.entries(PLACES)) {
  test(`a getter follows its object's state: ${place}`, () => {
    const value = cart();
    const back = through(value);
    back.add(1);
    expect([back.count, value.count, Reflect.ownKeys(back)]).toEqual([1, 0, ["items", "add", "count"]]);
    const [sent, received] = [value, back].map(object => ({
      ...Object.getOwnPropertyDescriptor(object, "count"),
      get: 0,
    }));
    expect(received).toEqual({ ...sent!, configurable: true });
  });
}

test("an object without methods keeps its accessors, and a reader without `code` gets their values", () => {
  for (const back of [send(temperature()), ...send(Array.from({ length: 100 }, temperature))]) {
    back.celsius = 20;
    expect([back.kelvin, back.celsius]).toEqual([293, 20]);
  }
  const data = decode(encode(temperature(), code));
  expect(Object.getOwnPropertyDescriptors(data)).toEqual(Object.getOwnPropertyDescriptors({ kelvin: 273, celsius: 0 }));
});

test("an array keeps its own getter", () => {
  const get = function (this: number[]) {
    return this.at(-1);
  };
  const back = send(Object.defineProperty([1], "last", { get }));
  back.push(2);
  expect(Reflect.get(back, "last")).toBe(2);
});

test("a getter shares captured variables with the methods", () => {
  let n = 0;
  const variables = () => ({ n });
  const counter = { next: capture(() => ++n, variables), count: 0 };
  const back = send(Object.defineProperty(counter, "count", { get: capture(() => n, variables) }));
  expect([back.next(), back.count, n]).toEqual([1, 1, 0]);
});

test("a getter that can't be sent is refused beside methods, and otherwise stored as its value", () => {
  const socket = Object.assign(Promise.resolve(), { port: 80 });
  const getters = {
    uncaptured: () => socket.port,
    unencodable: capture(
      () => +socket.port,
      () => ({ socket }),
    ),
    tested: new Function("socket", "return () => typeof socket === 'object' && 80")(socket),
    shadowing: new Function("performance", "return () => performance.port")(socket),
  };
  for (const [key, get] of Object.entries(getters)) {
    const withGetter = (object: object) => [Object.defineProperty(object, key, { get, enumerable: true })];
    expect(Reflect.get(send(withGetter({}))[0]!, key)).toBe(80);
    expect(encodeError(withGetter({ close() {} }), code).path).toStartWith("$[0]");
  }
});
