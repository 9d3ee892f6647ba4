import { afterAll, describe, expect, test } from "bun:test";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { root } from "../../../scripts/paths.ts";
import { InvalidArgumentError } from "../../../src/base/errors.ts";
import { decode, encode, type register, registerModule } from "../../../src/codec/index.ts";
import { name, unnameAfterEach } from "../named.ts";
import { encodeError } from "../refused.ts";

const folder = mkdtempSync(join(tmpdir(), "plasmid-names-"));
afterAll(() => rmSync(folder, { recursive: true, force: true }));
unnameAfterEach();

const round = <T>(value: T): T => decode(encode(value)) as T;

interface Amount {
  n: number;
  plus(): number;
}
type AmountClass = { new (n: number): Amount; prototype: object };

/** Returns a constructor with a replaced prototype, as some packages have. */
function amountClass(prototype: (type: AmountClass) => object, ownConstructor = false): AmountClass {
  function Amount(this: Record<string, unknown>, n: number) {
    this.n = n;
    if (ownConstructor) this.constructor = Amount;
  }
  const type = Amount as unknown as AmountClass;
  type.prototype = prototype(type);
  return type;
}

describe("objects of a registered class survive a round trip if its prototype was replaced", () => {
  const plus = function (this: Amount) {
    return this.n + 1;
  };
  const cases: [string, AmountClass][] = [
    ["by a literal without a constructor", amountClass(() => ({ plus }))],
    ["by a literal, with a constructor on each object (big.js)", amountClass(() => ({ plus }), true)],
    ["by a literal with a toStringTag", amountClass(() => ({ plus, [Symbol.toStringTag]: "Amount" }))],
    [
      "by a literal whose constructor is an accessor (AxiosHeaders)",
      amountClass(type => Object.defineProperty({ plus }, "constructor", { get: () => type })),
    ],
  ];

  for (const [how, type] of cases) {
    test(how, () => {
      expect(encodeError(new type(1)).message).toContain("register()");
      name("spec.Amount", type as never);
      const [back, again] = round([new type(1), new type(2)]);
      expect(back).toBeInstanceOf(type);
      expect([back!.plus(), again!.plus()]).toEqual([2, 3]);
      expect(Object.getPrototypeOf(round(Object.freeze(new type(3))))).toBe(type.prototype);
    });
  }

  test("after the registration", () => {
    const type = amountClass(() => ({}));
    name("spec.Amount", type as never);
    type.prototype = { plus };
    expect(round(new type(1)).plus()).toBe(2);
  });
});

describe("names that a module registers", () => {
  const codec = JSON.stringify(join(root, "src/codec/index.ts"));
  type Module = Record<"Point" | "Money", new (n: number) => { n: number }>;

  test("a repeated evaluation registers them again, and old objects decode to the new classes", async () => {
    const file = join(folder, "shapes.ts");
    const text = `import { register, registerSerializer } from ${codec};
export class Point { constructor(readonly n: number) {} }
register("again.Point", Point);
export class Money { constructor(readonly n: number) {} }
registerSerializer(Money, { name: "again.Money", serialize: money => money.n, deserialize: n => new Money(n) });`;
    writeFileSync(file, text);
    const first = (await import(file)) as Module;
    const second = (await import(`${file}?v=2`)) as Module;
    writeFileSync(file, `// Edited.\n${text}`);
    const third = (await import(`${file}?v=3`)) as Module;
    for (const { Point, Money } of [first, second, third]) {
      const back = round([new Point(1), new Money(2)]);
      expect(back.map(one => one.constructor)).toEqual([third.Point, third.Money]);
      expect(back.map(one => one.n)).toEqual([1, 2]);
    }
  });

  test("a module cannot register one name for two of its classes", async () => {
    const file = join(folder, "twins.ts");
    writeFileSync(
      file,
      `import { register } from ${codec};
register("again.Twin", class Twin {});
register("again.Twin", class Twin {});`,
    );
    await expect(import(file)).rejects.toThrow("another Twin");
  });

  test("another module cannot register the same name", async () => {
    const text = `import { register } from ${codec}; register("again.Taken", class Taken {});`;
    for (const file of ["one.ts", "other.ts"]) writeFileSync(join(folder, file), text);
    await import(join(folder, "one.ts"));
    await expect(import(join(folder, "other.ts"))).rejects.toThrow("another Taken");
  });
});

test("the error for an object of an unexported class suggests registering its constructor", async () => {
  const home = join(folder, "node_modules", "locks");
  mkdirSync(home, { recursive: true });
  writeFileSync(
    join(home, "index.ts"),
    `let made = 0;
class Base { constructor() { made++; } }
class Lock extends Base { held = true; constructor(by: string) { super(); made += by.length; } }
export const lock = () => new Lock("me");
export const count = () => made;`,
  );
  const { lock, count } = (await import(join(home, "index.ts"))) as { lock(): object; count(): number };
  const value = lock();
  expect(encodeError(value).message).toContain("pass value.constructor if it is not exported");
  expect(count()).toBe(3);
  name("spec.Lock", value.constructor as Parameters<typeof register>[1]);
  expect(round(value)).toBeInstanceOf(value.constructor);
});

test("registerModule refuses a value that is not a module", () => {
  for (const missing of [undefined, null, "shapes"]) {
    expect(() => registerModule("app/missing", missing as never)).toThrow(InvalidArgumentError);
  }
});
