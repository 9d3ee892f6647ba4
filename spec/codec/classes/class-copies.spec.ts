import { describe, expect, test } from "bun:test";
import { forgetClasses } from "../../../src/codec/functions/class-copies.ts";
import { capture, decode, encode } from "../../../src/codec/index.ts";

/** Encodes a value now, and returns a function that decodes it. */
function message<T>(value: T): () => T {
  const bytes = encode(value, { code: true });
  return () => decode(bytes, { code: true }) as T;
}

describe.each(["its sender", "another process"])("a class that arrives in %s", place => {
  const travel = () => place === "its sender" || forgetClasses();

  test("has the variables, helpers and inherited static fields of its own message", () => {
    let rate = 1;
    let round = (x: number) => x;
    class Base {
      static fee = 0;
      net = 100.5;
    }
    class Price extends Base {
      total(): number {
        return round(this.net * rate) + Price.fee;
      }
    }
    capture(Price, () => ({ rate, round }));
    const messages = [message(new Price())];
    round = x => Math.floor(x);
    messages.push(message(new Price()));
    rate = 2;
    messages.push(message(new Price()));
    Base.fee = 5;
    messages.push(message(new Price()));
    travel();
    const prices = [0, 1, 2, 3, 0].map(i => messages[i]!());
    expect(prices.map(price => price.total())).toEqual([100.5, 100, 201, 206, 100.5]);
    for (const { constructor: type } of prices) {
      const parent = Object.getPrototypeOf(type);
      expect(prices.every(price => price instanceof type && price instanceof parent)).toBe(true);
      expect([new parent(), {}, null, 1].some(other => other instanceof type)).toBe(false);
    }
    expect(message(prices[1]!)().total()).toBe(100);
  });

  test("shares objects with the rest of its message, and not with other messages", () => {
    const lines: string[] = [];
    class Log {
      static main = new Log();
      add(line: string): void {
        lines.push(line);
      }
    }
    capture(Log, () => ({ lines }));
    const read = message({ Log, log: Log.main, lines });
    travel();
    const [first, second] = [read(), read()];
    second.log.add("a");
    expect([lines, first.lines, second.lines]).toEqual([[], [], ["a"]]);
    expect([second.log === second.Log.main, second.log instanceof first.Log]).toEqual([true, true]);
    expect(first.log instanceof Log).toBe(place === "its sender");
  });

  test("is unaffected by what was done to an earlier copy", () => {
    class Ticket {
      static count = 0;
      number = ++Ticket.count;
    }
    const read = message(Ticket);
    travel();
    expect([1, 2, 3].map(() => new (read())().number)).toEqual([1, 1, 1]);
  });

  test("accepts the instances of its copies, also if it was frozen", () => {
    class Color {
      static names = ["red"];
      index = 0;
    }
    Object.freeze(Color);
    const read = message(Color);
    travel();
    const [First, Second] = [read(), read()];
    expect([new First() instanceof Second, new Second() instanceof First]).toEqual([true, true]);
  });

  test("is the same class each time if it holds only code", () => {
    const double = (x: number) => 2 * x;
    class Table extends Map {
      width = double(2);
    }
    const read = message(capture(Table, () => ({ double })));
    travel();
    expect(read()).toBe(read());
  });
});

test("a class whose data is primitive and unchanged returns to its sender as itself", () => {
  class Point {
    static unit = "m";
    x = 0;
  }
  const read = message(Point);
  Point.unit = "km";
  const Copy = read();
  Point.unit = "m";
  expect(Copy).not.toBe(Point);
  expect(message(Copy)()).toBe(Point);
});

test("instances from several messages can read each other's private fields while their class's data is unchanged", () => {
  class Money {
    static rates = { list: [1], byName: new Map([["EUR", 1]]) };
    #cents = 1;
    plus(other: Money) {
      return (this.#cents + other.#cents) * Money.rates.byName.get("EUR")!;
    }
    [Symbol.for("plasmid.reduce")]() {
      return [Money, []];
    }
  }
  const read = (bytes: Uint8Array) => decode(bytes, { code: true }) as Money;
  const first = encode(new Money(), { code: true });
  expect(new Money().plus(read(first))).toBe(2);
  Money.rates.byName.set("EUR", 2);
  const second = encode(new Money(), { code: true });
  forgetClasses();
  expect([first, second, first].map(bytes => read(bytes).plus(read(bytes)))).toEqual([2, 4, 2]);
});
