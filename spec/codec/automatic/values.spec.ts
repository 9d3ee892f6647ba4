import { describe, expect, test } from "bun:test";
import { Cache } from "../../../src/cache/index.ts";
import { Channel } from "../../../src/channel/index.ts";
import { losslessError, withAllClasses } from "../../../src/codec/encodable-error.ts";
import {
  DecodeError,
  decode,
  type EncodeOptions,
  encode,
  encodeAsync,
  inspectSerializability,
  OpaqueName,
  OpaqueValue,
  register,
  unregister,
} from "../../../src/codec/index.ts";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import { cleanUpAfterEach, directory, freshStore } from "../../store/fresh.ts";
import * as app from "./exported.ts";

cleanUpAfterEach();

const { Money, PaymentError, Role, Secret } = app;
const AUTOMATIC = { automaticNames: true };
const MODULE = "auto:plasmid-store/spec/codec/automatic/exported";

const write = (value: unknown, options?: EncodeOptions) => encode(value, { ...AUTOMATIC, ...options });
const copy = <T>(value: T, code = false): T => decode(write(value, { code }), { ...AUTOMATIC, code }) as T;
const moduleOfMoney = () => (decode(write(new Money(1)), { unknown: "keep" }) as OpaqueValue).class.module!;
const refusalOf = (value: unknown) => inspectSerializability(value, { code: false, stream: null }).failures[0]?.reason;

describe("what travels by its export", () => {
  test("instances, with their cycles and base types", () => {
    const price = Object.assign(new Money(250), { self: {} });
    price.self = price;
    const value = copy({ price, tally: new app.Tally([["a", 1]]), frozen: Object.freeze(new Money(1)) });
    expect(value.price).toBeInstanceOf(Money);
    expect([value.price.euros, value.price.self === value.price]).toEqual([2.5, true]);
    expect([value.tally instanceof app.Tally, value.tally.get("a")]).toEqual([true, 1]);
    expect([value.frozen instanceof Money, Object.isFrozen(value.frozen)]).toEqual([true, false]);
    expect(moduleOfMoney().split("?")[0]).toBe(MODULE);
  });

  test("an instance whose prototype has no constructor", () => {
    const value = copy(Reflect.construct(app.Legacy, []));
    expect([value instanceof app.Legacy, value.double()]).toEqual([true, 4]);
  });

  test("functions, static methods and built-in classes", () => {
    const values = [app.ascending, Money.compare, Money, Float32Array, Array, Map, URL, Buffer, TypeError];
    for (const [i, value] of copy(values).entries()) expect(value).toBe(values[i]!);
  });

  test.each(["class", "static", "function"])("a class whose reducer returns a %s", how => {
    const value = copy(new Secret(7, how));
    expect([value instanceof Secret, value.value, value.how]).toEqual([true, 7, how]);
  });

  test("a registered name takes precedence", () => {
    register("shop.Money", Money);
    try {
      expect(decode(write(new Money(1)))).toBeInstanceOf(Money);
    } finally {
      unregister("shop.Money");
    }
  });

  test("values that are encoded later, or nested deeply", async () => {
    const blob = new Blob(["a"]);
    const bytes = await encodeAsync([blob, new Money(1), new PaymentError(), Role.ADMIN, app.ascending], AUTOMATIC);
    const [, price, error, role, compare] = decode(bytes, AUTOMATIC) as unknown[];
    expect([price instanceof Money, error instanceof PaymentError, role === Role.ADMIN, compare]).toEqual([
      ...[true, true, true],
      app.ascending,
    ]);
    let deep: unknown[] = [Role.ADMIN, Role.ADMIN, new Money(1)];
    for (let i = 0; i < 500; i++) deep = [deep];
    const [first, second, last] = copy(deep).flat(Infinity);
    expect([first === Role.ADMIN, second === Role.ADMIN, last instanceof Money]).toEqual([true, true, true]);
  });

  test("in stores, caches, channels and collections, by default", async () => {
    const store = freshStore();
    const value = {
      price: new Money(5),
      roles: [Role.ADMIN, Role.GUEST],
      color: app.Color.RED,
      error: new PaymentError(),
    };
    using fresh = Cache.open<typeof value>("fresh", { directory, capacity: "4MiB", lifetime: "last-close" });
    using shared = Cache.open<typeof value>("shared", {
      directory,
      capacity: "4MiB",
      lifetime: "last-close",
      decoded: "shared",
    });
    using channel = Channel.open<typeof value>(store, "orders");
    await channel.send(value);
    const map = SharedMap.from([["a", value]]);
    const stored = await store.get(store.put(map.with([["b", value]])));
    const copies = [
      await store.get(store.put(value)),
      (await channel[Symbol.asyncIterator]().next()).value,
      map.get("a"),
      stored.get("a"),
      stored.get("b"),
      (await store.get(store.put(SharedList.from([value, value])))).at(1),
    ];
    for (const cache of [fresh, shared]) {
      copies.push(await cache.getOrSet("k", () => value));
      for (let i = 0; i < 5; i++) copies.push(cache.get("k"));
    }
    for (const each of copies) {
      expect([each!.price.euros, each!.error instanceof PaymentError]).toEqual([0.05, true]);
      expect([each!.roles[0] === Role.ADMIN, each!.roles[1] === Role.GUEST, each!.color === app.Color.RED]).toEqual([
        true,
        true,
        true,
      ]);
    }
    expect(() => Object.assign(Role.ADMIN, { name: "other" })).toThrow(TypeError);
  });
});

describe("what is refused", () => {
  test("a private class or function, with the reason and the advice", () => {
    expect(() => write(new (class Private {})())).toThrow(
      /no loaded module exports it \(it is private.*register\("Private"/,
    );
    expect(() => write({ by: () => 1 })).toThrow(/\$\.by: .*no loaded module exports it.*code: true/);
  });

  test("state that a copy would lack", () => {
    expect(() => write(new app.Color(1))).toThrow("#private fields");
    expect(() => write(new app.Stepper())).toThrow("#private members");
    expect(() => write(new app.Index(new WeakMap()))).toThrow("$.state: WeakMap");
    expect(() => write(new app.Index(() => 1))).toThrow("$.state: ");
    expect(Reflect.get(copy(new app.Index(new Money(1))), "state")).toBeInstanceOf(Money);
  });

  test("a function that is exported only as a variable", () => {
    app.reverseOrder();
    expect(() => write(app.order)).toThrow();
  });

  test("this package's own objects", () => {
    expect(() => write(freshStore())).toThrow("can't be encoded");
    expect(() => write(encode)).toThrow("can't be encoded");
  });

  test("signs of state outside the instance are refused, and register ends those that prove nothing", () => {
    expect(refusalOf(new app.Texture())).toMatch(/dispose\(\).*if copies do work, register\(\)/);
    expect(refusalOf(new app.Labelled())).toContain("WeakMap");
    const accepted = [new Money(1), new app.Scaled(), new app.Tally(), new app.Ticket(), new app.Slots(), Role.ADMIN];
    expect(accepted.map(refusalOf).filter(Boolean)).toEqual([]);
    register("Texture", app.Texture);
    try {
      expect(refusalOf(new app.Texture())).toBeUndefined();
    } finally {
      unregister("Texture");
    }
  });
});

describe("bytes from outside", () => {
  test("encode and decode use automatic names only with the option", () => {
    expect(() => encode(new Money(1))).toThrow("its class is not registered");
    expect(() => encode(Float32Array)).toThrow("can't be encoded");
    for (const value of [new Money(1), app.ascending, Float32Array, new app.Tally(), app.Color.RED])
      expect(() => decode(write(value))).toThrow("automaticNames: true");
    const map = decode(encode(SharedMap.from([["a", new Money(1)]]))) as SharedMap;
    expect(() => map.get("a")).toThrow("automaticNames: true");
    expect(decode(write(new PaymentError()))).not.toBeInstanceOf(PaymentError);
  });

  const calling = (name: string, module: string, type = 53) => {
    const build = new OpaqueName(name, module);
    return encode(new OpaqueValue(type, build, [build, ["target"]]));
  };

  test("a message can call nothing but a reducer's builder", () => {
    const module = moduleOfMoney();
    for (const name of ["launch", "Launcher", "Money.compare", "Job"])
      expect(() => decode(calling(name, module), AUTOMATIC)).toThrow("which no reducer of its module returns");
    for (const name of ["Function", "Array"])
      expect(() => decode(calling(name, "auto:(global)"), AUTOMATIC)).toThrow("which no reducer of its module returns");
    expect(() => decode(calling("Launcher", module, 54), AUTOMATIC)).toThrow(DecodeError);
    expect(app.calls).toEqual([]);
  });

  test.each([
    "calls",
    "current",
    "Money.prototype",
    "Money.prototype.constructor",
    "Money.name",
    "constructor",
    "__proto__",
  ])("a message can't reach %s", name =>
    expect(() => decode(encode(new OpaqueName(name, moduleOfMoney())), AUTOMATIC)).toThrow(DecodeError),
  );

  test("a writer refuses a builder that a reader would not call", () => {
    const value = { [Symbol.for("plasmid.reduce")]: () => [app.launch, []] };
    expect(() => write(value)).toThrow("its reduce method returns launch");
  });
});

describe("a value that needs no automatic name gets none", () => {
  const hiding = (hidden: unknown) => Object.defineProperty({ id: 1 }, "hidden", { value: hidden });

  test.each([new Money(1), [[app.ascending]], { nested: [new Money(1)] }])(
    "a non-enumerable property is still omitted",
    hidden => {
      expect(Reflect.ownKeys(decode(write(hiding(hidden))) as object)).toEqual(["id"]);
    },
  );

  test("unless it is a method", () => {
    expect(decode(write(hiding(app.ascending)), { automaticNames: true })).toHaveProperty("hidden", app.ascending);
  });

  test("but it is kept if the value needs names anyway, in either order", () => {
    for (const value of [
      [hiding(new Money(1)), new Money(2)],
      [new Money(2), hiding(new Money(1))],
    ])
      expect(copy(value).map(each => Reflect.get(each, "hidden") ?? each)).toEqual(
        value.map(each => Reflect.get(each, "hidden") ?? each),
      );
  });

  test("an error has its class where that is loaded, and is plain elsewhere", () => {
    const error = new PaymentError(new Money(250));
    const restored = copy(error);
    expect([restored instanceof PaymentError, restored.describe()]).toEqual([true, "402 declined"]);
    expect((restored.amount as app.Money).euros).toBe(2.5);
    const plain = decode(write(error)) as app.PaymentError;
    expect(Object.getPrototypeOf(plain)).toBe(Error.prototype);
    expect([plain.status, plain.amount]).toStrictEqual([402, { cents: 250 }]);
    expect(Reflect.ownKeys(plain)).not.toContain("plasmid.class");
    expect(decode(encode(decode(write(error), { unknown: "keep" })), AUTOMATIC)).toBeInstanceOf(PaymentError);
  });

  test("a reader without the class passes it on, unless it gives the error another", () => {
    const bytes = Buffer.from(write(new PaymentError(Role.ADMIN))).toString("latin1");
    const rename = (text: string, from: string, to: string) => Buffer.from(text.replaceAll(from, to), "latin1");
    const plain = decode(rename(bytes, "/exported", "/unloaded"), AUTOMATIC) as app.PaymentError;
    expect([Object.getPrototypeOf(plain), Object.keys(plain)]).toEqual([Error.prototype, ["amount"]]);
    const passedOn = () =>
      decode(rename(Buffer.from(write(plain)).toString("latin1"), "/unloaded", "/exported"), AUTOMATIC) as Error;
    expect(passedOn()).toBeInstanceOf(PaymentError);
    expect((passedOn() as app.PaymentError).amount).toBe(Role.ADMIN);
    // The callers that wait in `getOrSet` still share it.
    expect(withAllClasses(() => copy(losslessError(plain)!.copy))).toMatchObject({ message: "declined" });
    Object.setPrototypeOf(plain, app.RefundError.prototype);
    expect(passedOn()).toBeInstanceOf(app.RefundError);
  });

  test("an error of a private class gets its nearest exported one", () => {
    expect(copy(new (class Declined extends PaymentError {})())).toBeInstanceOf(PaymentError);
  });

  test("an error stays plain if its methods would throw, or with plainErrors", () => {
    expect(JSON.stringify(copy(new app.SealedError()))).toBe("{}");
    expect(decode(write(new PaymentError(), { plainErrors: true }), AUTOMATIC)).not.toBeInstanceOf(PaymentError);
  });

  test("with code, a class is sent as source, and by name only if that fails", () => {
    const sent = decode(write(new Money(250), { code: true }), { code: true }) as app.Money;
    expect(sent.euros).toBe(2.5);
    for (let i = 0; i < 2; i++) {
      const [price, scaled] = copy([new Money(250), new app.Scaled()] as const, true);
      expect([Object.getPrototypeOf(price) === Money.prototype, scaled.value]).toEqual([true, 6]);
    }
  });

  test("with code, a FormData still needs none in the reader", () => {
    expect(decode(encode(new FormData(), { code: true }))).toBeInstanceOf(FormData);
  });
});

describe("constants", () => {
  test("keep their identity", () => {
    const constants = [Role.ADMIN, Role.GUEST, Role.fallback, app.OWNER, app.Roles.EDITOR, app.Color.BLUE, Role.ADMIN];
    for (const [i, role] of copy(constants).entries()) expect(role).toBe(constants[i]!);
    const users = copy(Array.from({ length: 200 }, (_, id) => ({ id, role: Role.ADMIN })));
    expect(users.every(({ role }) => role === Role.ADMIN)).toBe(true);
    expect(copy(new Map([[Role.ADMIN, 1]])).get(Role.ADMIN)).toBe(1);
  });

  test("also in a registered class, without any option", () => {
    class Level {
      static LOW = Object.freeze(new Level());
      n = 1;
    }
    register("Level", Level);
    try {
      expect(decode(encode(Level.LOW))).toBe(Level.LOW);
      expect(decode(encode(new Level()))).not.toBe(Level.LOW);
    } finally {
      unregister("Level");
    }
  });

  test("an exported variable is copied", () => {
    expect(copy(app.current)).not.toBe(app.current);
    expect(copy(app.Session.current)).not.toBe(app.Session.current);
  });

  test("also in an error", () => {
    for (const role of [Role.ADMIN, app.OWNER]) expect(copy(new PaymentError(role)).amount).toBe(role);
  });

  test.each([
    ["private state", new Secret(1), new Secret(2)],
    ["class", new Money(1), { cents: 1 }],
    ["native state", new URLSearchParams("a=1"), new URLSearchParams("a=2")],
    ["function", app.ascending, Money.compare],
    ["entry", new Map([[1, [2]]]), new Map([[1, [3]]])],
    ["bytes", Uint8Array.of(1), Uint8Array.of(2)],
  ])("a part with another %s is not replaced by the reader's", (_, written, own) => {
    app.Settings.DEFAULT.part = written;
    const bytes = write(app.Settings.DEFAULT);
    app.Settings.DEFAULT.part = own;
    expect(decode(bytes, AUTOMATIC)).not.toBe(app.Settings.DEFAULT);
  });

  test("an edit by a process that only passes the hint on is kept", () => {
    const opaque = decode(write(Role.ADMIN), { unknown: "keep" }) as OpaqueValue;
    (opaque.parts as unknown[])[opaque.parts.indexOf("admin")] = "edited";
    expect((decode(encode(opaque), AUTOMATIC) as app.Role).name).toBe("edited");
  });

  test("one whose contents differ is copied, so that no data is lost", () => {
    app.Settings.instance.part = "changed";
    const bytes = write(app.Settings.instance);
    app.Settings.instance.part = null;
    expect([(decode(bytes, AUTOMATIC) as app.Settings).part, app.Settings.instance.part]).toEqual(["changed", null]);
  });
});
