import { expect } from "bun:test";
import { rawJSON } from "../../src/codec/types/raw-json.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { describeValue } from "../codec/describe.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { pythonTest, runPython } from "./python.ts";

cleanUpAfterEach();

function range<T>(length: number, value: (i: number) => T): T[] {
  return Array.from({ length }, (_, i) => value(i));
}

const cycle: unknown[] = [1];
cycle.push(cycle, { cycle });
const shared = { a: 1 };

/** Values that Python returns unchanged. */
const same: Record<string, unknown> = {
  "raw JSON": [rawJSON("12345678901234567890"), rawJSON("-1.10e+3"), rawJSON('"\\u0041\\n é"'), shared, shared],
  plain: { id: 7, ok: true, off: false, nothing: null, missing: undefined, text: "é 😀", "odd key": [1, -5, 0.5, -0] },
  numbers: [2 ** 40, -(2 ** 53) + 1, Number.NaN, -Infinity, 1e300, 127, 128, 255, 256, 65536, -128, -129, -32769],
  bigints: [5n, 0n, -1n, 2n ** 63n, -(2n ** 63n), 2n ** 200n, -(2n ** 200n)],
  "a lone surrogate": "a\ud800b",
  dates: [new Date(0), new Date(-1), new Date(1e12 + 1), new Date(8.64e15), new Date(-8.64e15), new Date(Number.NaN)],
  collections: [
    new Map<unknown, unknown>([
      ["a", 1],
      [2, [3]],
      [null, new Map()],
    ]),
    new Set([undefined]),
  ],
  cycle,
  "an object twice": [shared, shared],
  "typed arrays": [
    Int8Array.of(-1),
    Uint8Array.of(1, 2),
    Int16Array.of(-300),
    Uint16Array.of(300),
    Int32Array.of(-70000),
    Uint32Array.of(2 ** 32 - 1),
    Float16Array.of(0.5),
    Float32Array.of(1.5),
    Float64Array.of(0.1),
    BigInt64Array.of(-(2n ** 63n)),
    BigUint64Array.of(2n ** 64n - 1n),
    new Float64Array(0),
  ],
  buffers: [new ArrayBuffer(3), new Uint8Array(40_000).fill(9).buffer],
  "large arrays": { x: Float64Array.from({ length: 5_000 }, (_, i) => i / 3), y: new Int32Array(9_000).fill(-7) },
  "a large message": Array.from({ length: 10_000 }, (_, i) => `text ${i}`),
  records: Array.from({ length: 100 }, (_, i) => ({
    id: i,
    name: `n${i}`,
    at: new Date(i),
    share: i / 7,
    tags: ["a", i],
  })),
  tensors: [
    new Tensor(Float32Array.of(1, 2, 3, 4, 5, 6), [2, 3]),
    new Tensor(Float32Array.of(1, 2, 3, 4, 5, 6), [2, 3], [1, 2]),
    new Tensor(Uint8Array.of(0, 1), [2], undefined, "bool"),
    new Tensor(Int16Array.of(5), []),
    new Tensor(new Float64Array(0), [0, 3]),
    new Tensor(new Uint8Array(100 * 120 * 3).fill(8), [100, 120, 3]),
  ],
};

const ECHO = `
with Store.open(name, must_exist=True) as store:
    for key in arguments:
        store.put(store.get(key), name=f"{key}/again")
`;

pythonTest("values survive a round trip through Python", async () => {
  const store = freshStore({ capacity: "64MiB" });
  for (const [name, value] of Object.entries(same)) store.put(value, { name, pin: true });
  const names = Object.keys(same);
  const keeping = names.map(name => store.get(`${name}/again`));
  await runPython(ECHO, store.name, ...names);
  // The descriptions distinguish shared objects, -0 and invalid Dates.
  for (const [i, name] of names.entries()) {
    expect([name, describeValue(await keeping[i])]).toEqual([name, describeValue(same[name])]);
  }
});

pythonTest("Python's own types arrive as the closest JavaScript types", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const program = `
import datetime as dt
from collections import OrderedDict, defaultdict
store = Store.open(name, must_exist=True)
utc = dt.timezone.utc
store.put({
    "tuple": (1, (2, ())),
    "bytes": [b"ab", bytearray(b"c"), memoryview(b"d"), b"x" * 40_000],
    "dates": [dt.datetime(2024, 2, 29, 12, 30, 15, 123456, tzinfo=utc),
              dt.datetime(2024, 1, 1, tzinfo=dt.timezone(dt.timedelta(hours=2))),
              dt.datetime(1, 1, 1, tzinfo=utc), np.datetime64("2024-01-01T00:00:00.5"), np.datetime64("NaT", "us")],
    "maps": [{1: "a", "b": 2}, Map(a=1), {(1, 2): 3}, OrderedDict(b=1, a=2), defaultdict(int, c=3)],
    "sets": [{1}, frozenset({"a"}), set()],
    "integers": [2**53 - 1, 2**53, -(2**53), BigInt(5), 10**30],
    "scalars": [np.int64(5), np.float32(0.5), np.bool_(True), np.float64(1.0), np.str_("s"), np.uint64(2**64 - 1)],
    "undefined": undefined,
    "packed": [list(range(70)), [-i for i in range(70)], [i * 1000 for i in range(64)], [-i * 1000 for i in range(64)],
               [i / 3 + 0.1 for i in range(64)], [0.5] * 63 + [1.0], [2**31] + [0] * 70, [True] * 64, [1] * 63 + [0.5]],
    "arrays": [np.arange(6)[::2], np.arange(3, dtype=">i4"), np.array([True, False])],
    "strided": np.arange(24.0).reshape(2, 3, 4)[:, 1, ::-1],
    "fortran": np.asfortranarray(np.arange(6, dtype=np.int16).reshape(2, 3)),
    "shared constants": [b"a", b"a", (), ()],
}, name="types", pin=True)
`;
  await runPython(program, store.name);
  const expected = {
    tuple: [1, [2, []]],
    bytes: [
      new TextEncoder().encode("ab"),
      new TextEncoder().encode("c"),
      Uint8Array.of(100).buffer,
      new Uint8Array(40_000).fill(120),
    ],
    dates: [
      new Date("2024-02-29T12:30:15.123Z"),
      new Date("2023-12-31T22:00:00Z"),
      new Date("0001-01-01T00:00:00Z"),
      new Date("2024-01-01T00:00:00.500Z"),
      new Date(Number.NaN),
    ],
    maps: [
      new Map<unknown, unknown>([
        [1, "a"],
        ["b", 2],
      ]),
      new Map([["a", 1]]),
      new Map([[[1, 2], 3]]),
      { b: 1, a: 2 },
      { c: 3 },
    ],
    sets: [new Set([1]), new Set(["a"]), new Set()],
    integers: [2 ** 53 - 1, 2n ** 53n, -(2n ** 53n), 5n, 10n ** 30n],
    scalars: [5, 0.5, true, 1, "s", 2n ** 64n - 1n],
    undefined: undefined,
    packed: [
      range(70, i => i),
      range(70, i => (i === 0 ? 0 : -i)),
      range(64, i => i * 1000),
      range(64, i => (i === 0 ? 0 : -i * 1000)),
      range(64, i => i / 3 + 0.1),
      range(64, i => (i < 63 ? 0.5 : 1)),
      range(71, i => (i === 0 ? 2 ** 31 : 0)),
      range(64, () => true),
      range(64, i => (i < 63 ? 1 : 0.5)),
    ],
    arrays: [BigInt64Array.of(0n, 2n, 4n), Int32Array.of(0, 1, 2), new Tensor(Uint8Array.of(1, 0), [2], [1], "bool")],
    strided: new Tensor(Float64Array.of(7, 6, 5, 4, 19, 18, 17, 16), [2, 4]),
    fortran: new Tensor(Int16Array.of(0, 3, 1, 4, 2, 5), [2, 3], [1, 2]),
    "shared constants": [Uint8Array.of(97), Uint8Array.of(97), [], []],
  };
  expect(describeValue(store.peek("types"))).toEqual(describeValue(expected));
});

pythonTest("long lists that are written in bulk are read like those written one by one", async () => {
  const store = freshStore();
  const program = `
from plasmid_store import _packing
from plasmid_store._encoder import Encoder

store = Store.open(sys.argv[1])
rows = lambda make, count=70: [make(i) for i in range(count)]
shared, own = [1], {"a": 0, "b": 0}
linked = rows(lambda i: {"id": i, "next": None, "all": None})
for i, row in enumerate(linked):
    row["next"], row["all"] = linked[(i + 1) % 70], linked
later = rows(lambda i: {"a": i, "b": rows(lambda j: {"x": j, "y": [j]})})
deep = rows(lambda i: {"a": i, "b": rows(str)})
for _ in range(119):
    deep = [deep]
bulk = {
    "times": rows(lambda i: (-1) ** i * (2**53 - 1 - i)),
    "whole floats": rows(lambda i: [-0.0, 1.0, 0.5, float("inf")][i % 4]),
    "strings": rows(lambda i: "é€" * i),
    "long strings": rows(lambda i: "x" * (190 + i if i else 0xFFFE)),
    "sets": [set(range(70)), set(rows(str)), set(rows(lambda i: 2**40 + i))],
    "records": rows(lambda i: {"id": i, "s": str(i), "f": i / 2, "ok": i > 3, "o": {"x": i, "y": None}}),
    "odd keys": rows(lambda i: {"__proto__": i, "7": i, "": i, "é": i}),
    "objects in records": [rows(lambda i: {"l": shared, "b": b"x", "t": (), "m": {1: i}}), shared],
    "linked records": linked,
    "records used again": [later, later[3], later[69]["b"][69]["y"]],
    "deep": deep,
}
single = {
    "bigints": rows(lambda i: 2**53 - i),
    "not all floats": rows(lambda i: i if i == 40 else i / 2),
    "surrogates": [rows(lambda i: "😀"), rows(lambda i: "\\ud83d"), rows(lambda i: {"\\ud83d": 1, "b": 2})],
    "a longer string": rows(lambda i: "x" * (0xFFFF if i == 9 else 1)),
    "other keys": [rows(lambda i: {"a": 1, "b": 2} if i != 9 else odd) for odd in ({"b": 2, "a": 1}, {"a": 1})],
    "too few keys": [rows(lambda i: {}), rows(lambda i: {"a": i})],
    "other types of keys": rows(lambda i: {1: i, 2: i}),
    "a record twice": [dict(own)] * 70,
    "a record used before": [own, rows(lambda i: dict(own) if i else own)],
}
for name, value in {**bulk, **single}.items():
    _packing.MIN_PACKED_LENGTH = 64
    store.put(value, name=f"{name}/bulk")
    message = Encoder().encode(value)
    _packing.MIN_PACKED_LENGTH = 10**9
    store.put(value, name=f"{name}/single")
    plain = Encoder().encode(value)
    assert (message != plain) == (name in bulk) or name == "whole floats", name
    if name != "sets":
        assert Encoder().encode(store.get(f"{name}/bulk")) == Encoder().encode(store.get(f"{name}/single")), name
    assert name == "linked records" or store.get(f"{name}/bulk") == store.get(f"{name}/single"), name
    print(name)

_packing.MIN_PACKED_LENGTH = 64
try:
    store.put({"rows": rows(lambda i: {"a": i, "b": {"c": i, "d": [object()] if i == 9 else 0}})})
except EncodeError as error:
    print(str(error).split(":")[0])
`;
  const names = (await runPython(program, store.name)).trim().split("\n");
  expect(names.pop()).toBe("$.rows[9].b.d[0]");
  expect(names).toHaveLength(20);
  for (const name of names)
    expect([name, describeValue(store.peek(`${name}/bulk`))]).toEqual([
      name,
      describeValue(store.peek(`${name}/single`)),
    ]);
});

pythonTest("tuples, frozensets and bytes remain keys of dicts and members of sets", async () => {
  const program = `
store = Store.open(name)
for value in [{(1, 2): "a", (): "b"}, {(1, ("x", None)), 5}, {(i, i): i for i in range(99)},
              {b"a": 1, b"": 2, b"x" * 40_000: 3}, {frozenset({1, (2, b"b")}), frozenset()}]:
    say(store.get(store.put(value)) == value)
`;
  expect(await runPython(program, freshStore().name)).toBe(Array(5).fill("True").join("\n"));
});

pythonTest("a list that grows during a put is stored with its original elements", async () => {
  // Another thread could do the same between any two elements.
  const program = `
store = Store.open(name)
log = []
class Growing(dict):
    def items(self):
        log.append("late")
        return super().items()
log.append(Growing(first=1))
say(store.get(store.put([log, 5])))
`;
  expect(await runPython(program, freshStore().name)).toBe("[[{'first': 1}], 5]");
});

pythonTest("arrays have numpy types and are read-only", async () => {
  const store = freshStore();
  store.put(
    { x: Float32Array.of(1, 2), y: new Uint8Array(40_000), z: new Tensor(new Int8Array(6), [2, 3]) },
    { name: "a", pin: true },
  );
  const program = `
store = Store.open(name)
value = store.get("a")
for key, array in value.items():
    try:
        array[0] = 1
    except ValueError as error:
        say(f"{key} {array.dtype} {array.shape} {error}")
    try:
        array.setflags(write=True)
    except ValueError:
        say("stays so")
`;
  const readOnly = "assignment destination is read-only";
  expect((await runPython(program, store.name)).split("\n").filter(line => line !== "stays so")).toEqual([
    `x float32 (2,) ${readOnly}`,
    `y uint8 (40000,) ${readOnly}`,
    `z int8 (2, 3) ${readOnly}`,
  ]);
});

pythonTest("a value that would change its type is refused with its path", async () => {
  const store = freshStore();
  const refused: [value: string, message: string][] = [
    ["{'a': [1, Point(1)]}", "$.a[1]: Point is a dataclass: store dataclasses.asdict(value)"],
    ["[Pair(1, 2)]", "$[0]: Pair is a named tuple: store value._asdict()"],
    ["Color.RED", "$: Color is an enum: store value.value"],
    ["{'odd key': dt.datetime(2024, 1, 1)}", "$['odd key']: this datetime has no time zone"],
    ["dt.date(2024, 1, 1)", "$: date cannot be stored: store a datetime, or value.isoformat()"],
    ["np.array(['a'])", "$: an array of <U1 cannot be stored: store array.tolist()"],
    ["np.zeros(2, complex)", "$: an array of complex128 cannot be stored"],
    ["np.ma.masked_array([1], [True])", "$: a masked array"],
    ["np.zeros(1, [('a', 'i4')])", "$: an array of records cannot be stored"],
    ["(i for i in [1])", "$: generator cannot be stored: store list(value)"],
    ["{'f': print}", "$.f: builtin_function_or_method cannot be stored"],
    ["deep", "$: the value is nested too deeply for Python"],
  ];
  const program = `
import dataclasses, enum
import datetime as dt
from collections import namedtuple

@dataclasses.dataclass
class Point:
    x: int

Pair = namedtuple("Pair", "a b")
Color = enum.Enum("Color", "RED")
deep = []
for _ in range(100_000):
    deep = [deep]
store = Store.open(name)
for text in arguments:
    try:
        store.put(eval(text))
        say("was stored")
    except EncodeError as error:
        say(error)
`;
  const answers = (await runPython(program, store.name, ...refused.map(([value]) => value))).split("\n");
  for (const [i, [value, message]] of refused.entries()) {
    expect([value, answers[i]]).toEqual([value, expect.stringContaining(message)]);
  }
  expect(store.stats().objects).toBe(0);
});

pythonTest("a JavaScript value without a Python counterpart is refused with its path", async () => {
  const store = freshStore();
  class Point {
    x = 1;
  }
  const values: [value: unknown, message: string][] = [
    [{ rows: [/a/] }, "$.rows[0]: a RegExp has no counterpart in Python"],
    [{ error: new Error("no") }, "$.error: an Error has no counterpart in Python"],
    [new Map([[{}, 1]]), "$: a Map whose keys are objects"],
    [
      new Map<unknown, number>([
        [1, 1],
        [true, 2],
      ]),
      "$: keys of this Map are equal in Python",
    ],
    [new Set([{}]), "$: a Set of objects"],
    [Object.assign([1], { named: 1 }), "$: an object with hidden, symbol or array properties"],
    [{ day: Temporal.PlainDate.from("2024-02-29") }, "$.day: a Temporal value has no counterpart in Python"],
  ];
  expect(() => store.put(new Point())).toThrow();
  for (const [i, [value]] of values.entries()) store.put(value, { name: `v${i}`, pin: true });
  const program = `
store = Store.open(name)
for key in arguments:
    try:
        say(repr(store.get(key)))
    except DecodeError as error:
        say(f"{error.code} {error}")
`;
  const answers = (await runPython(program, store.name, ...values.map((_, i) => `v${i}`))).split("\n");
  for (const [i, [, message]] of values.entries()) expect(answers[i]).toStartWith(`ERR_PLASMID_DECODE ${message}`);
});

pythonTest("a getter that was stored as code is read as its value", async () => {
  const store = freshStore({ code: true });
  store.put(
    {
      net: 2,
      get gross() {
        return this.net * 2;
      },
    },
    { name: "price", pin: true },
  );
  expect(await runPython('say(repr(Store.open(name).get("price")))', store.name)).toBe("{'net': 2, 'gross': 4}");
});
