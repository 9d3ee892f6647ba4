import { expect } from "bun:test";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { encode } from "../../src/codec/index.ts";
import { type Key, type ScalarKey, SharedList, SharedMap, SharedSet } from "../../src/collections/index.ts";
import { identityOf } from "../../src/collections/keys.ts";
import { Tensor } from "../../src/tensor/index.ts";
import { describeValue } from "../codec/describe.ts";
import { ROWS } from "../collections/support.ts";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import fc from "../support/fast-check.ts";
import { scaled } from "../support/long.ts";
import { seeded } from "../support/random.ts";
import { EVERY_FORM, layoutOf, range } from "./collections.ts";
import { pythonTest, runPython } from "./python.ts";

cleanUpAfterEach();

const PRELUDE = `
store = Store.open(name, must_exist=True)
value = store.get("in")

def answer(result):
    store.put(result, name="out", pin=True)

def raises(kind, call):
    try:
        call()
    except kind as error:
        return str(error)
    raise AssertionError(f"no {kind.__name__}")

def exact(value):
    """A form whose equality includes types, order, NaN and the sign of zero."""
    if isinstance(value, (dict, SharedMap)):
        return [[exact(key), exact(each)] for key, each in value.items()]
    if isinstance(value, (list, tuple, SharedList, SharedSet)):
        return [exact(each) for each in value]
    if isinstance(value, (np.ndarray, memoryview)):
        return type(value), np.asarray(value).dtype, value.shape, value.tobytes()
    return type(value), repr(value)
`;

/** Runs a program in which `value` is the input. Returns what it passes to `answer`. */
async function inPython<T>(input: unknown, program: string, store = freshStore()): Promise<T> {
  store.put(input, { name: "in", pin: "name" });
  await runPython(PRELUDE + program, store.name);
  return store.peek("out") as T;
}

const text = fc.string({
  unit: fc.constantFrom("a", "b", "\0", "é", "\ue000", "\uffff", "😀", "\ud83d", "\ude00", "long".repeat(20)),
  maxLength: 3,
});
const number = fc.oneof(
  fc.integer({ min: -2, max: 70 }),
  fc.integer(),
  fc.maxSafeInteger(),
  fc.double(),
  fc.constantFrom(-0, Number.NaN, Infinity, 2 ** 53, 2 ** 64),
);
const bigint = fc.oneof(fc.bigInt(-2n, 70n), fc.bigInt(), fc.constantFrom(2n ** 53n, 2n ** 64n, -(2n ** 1100n)));
const scalar = fc.oneof(text, number, bigint);
const array = fc.array(fc.oneof(scalar, fc.constantFrom("a", 1, 1n)), { maxLength: 3 });
const key = fc.oneof(text, number, bigint, array);
const { value } = fc.letrec(tie => ({
  value: fc.oneof(
    { maxDepth: 3 },
    scalar,
    fc.constantFrom(null, undefined, true, false, "frequent"),
    fc.date(),
    fc.float64Array({ maxLength: 3 }),
    fc.array(tie("value"), { maxLength: 3 }),
    fc.array(scalar, { minLength: 15, maxLength: 35, size: "max" }),
    fc.record({ id: scalar, part: tie("value") }, { noNullPrototype: true }),
    fc.dictionary(text, tie("value"), { maxKeys: 3, noNullPrototype: true }),
    fc.array(fc.tuple(text, tie("value")), { maxLength: 2 }).map(entries => new Map(entries)),
  ),
}));

const CHECK_ENTRIES = `
def paths(value):
    yield (), value
    members = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for step, member in members:
        yield from (((step, *path), part) for path, part in paths(member))

for shared_map, shared_set, shared_list, entries in value:
    keys, values = [key for key, _ in entries], [each for _, each in entries]
    assert exact(shared_map) == exact(entries), keys
    assert exact(list(shared_map)) == exact(shared_set) == exact(keys), keys
    assert exact(shared_list) == exact(list(shared_map.values())) == exact(values), values
    for index, (key, each) in enumerate(entries):
        assert key in shared_set and exact(shared_map[key]) == exact(each), key
        for path, part in paths(each):
            assert exact(shared_map.get_in(key, *path)) == exact(part), (key, path)
            assert exact(shared_list.get_in(index, *path)) == exact(part), (index, path)
            assert shared_map.get_in(key, *path, "absent", default=...) is ..., (key, path)
answer(len(value))
`;

function inAllForms(source: readonly (readonly [Key, unknown])[]): unknown[] {
  const entries = [...new Map(source.map(entry => [identityOf(entry[0]), entry])).values()];
  // A Map turns the key -0 into 0.
  const keys = entries.map(([key]) => (typeof key === "object" ? key.map(withoutSign) : withoutSign(key)));
  const values = entries.map(([, value]) => value);
  return [
    SharedMap.from(source),
    SharedSet.from(keys),
    SharedList.from(values),
    keys.map((key, i) => [key, values[i]]),
  ];
}

function withoutSign(key: ScalarKey): ScalarKey {
  return key === 0 ? 0 : key;
}

pythonTest(
  "generated collections hold the same keys, values and parts as plain data",
  seeded(49, async seed => {
    const numRuns = scaled(60, 600);
    const sources = await fc.sample(fc.array(fc.tuple(key, value), { maxLength: 30, size: "max" }), { seed, numRuns });
    expect(await inPython<unknown>(sources.map(inAllForms), CHECK_ENTRIES, freshStore({ capacity: "256MiB" }))).toBe(
      numRuns,
    );
  }),
  scaled(60_000, 600_000),
);

pythonTest("rows of every kind read as they do from a message", async () => {
  const { "class instances": instance, ...others } = ROWS;
  const rows = Object.values(others).flatMap(create => range(3, create));
  const program = `
*value, instances = value
${CHECK_ENTRIES}
store.free("out")
row = value[0][2][-1]
assert row["tags"] is row["notes"]
answer([raises(DecodeError, read) for i in (0, 1) for read in (lambda: instances[i], lambda: instances.get_in(i, "id"))])`;
  const errors = await inPython([inAllForms([...rows.entries()]), SharedList.from(range(2, instance))], program);
  expect(errors).toEqual(Array(4).fill(expect.stringContaining("an instance of the class spec.collections.Order")));
});

pythonTest("shapes, frequent strings, offset tables, messages and several chunks are read", async () => {
  const large = range(8, i => [`large ${i}`, [`${i}`.repeat(300_000), new Float64Array(40_000).fill(i)]] as const);
  // The repeated key erases an entry and its buffer.
  const forms = inAllForms([...EVERY_FORM, ...large, ["large 1", new Int32Array(9000).fill(1)]]);
  const { entries, buffers, strings, shapes } = layoutOf(forms[0]);
  expect([entries[2].length, buffers![2].length, strings![2].length, shapes![2].length]).toEqual([2, 2, 1, 1]);
  expect(await inPython<unknown>([forms], CHECK_ENTRIES, freshStore({ capacity: "64MiB" }))).toBe(1);
});

pythonTest(
  "sorted maps and sets answer as they do in Bun",
  seeded(50, async seed => {
    const queries = fc.array(fc.tuple(key, key, fc.oneof(text, array), fc.boolean(), fc.nat(3), fc.nat(3)), {
      minLength: 10,
    });
    const numRuns = scaled(20, 100);
    const samples = await fc.sample(fc.tuple(fc.array(key, { maxLength: 40, size: "max" }), queries), {
      seed,
      numRuns,
    });
    const cases = samples.flatMap(([keys, queries]) =>
      [
        SharedMap.from(new Map(keys.map((key, i) => [key, i])), { sorted: true }),
        SharedSet.from(keys, { sorted: true }),
      ].map(shared => [shared, queries] as const),
    );
    const program = `
answer([
    [
        [
            list(c.range(a, b)), list(c.range(a)), list(c.range(stop=b)), list(c.with_prefix(prefix)),
            list(c.range(a, reverse=reverse, offset=offset, limit=limit)), list(c.with_prefix(prefix, reverse=reverse, offset=offset)),
            c.count(a, b), c.count_with_prefix(prefix), c.floor(a), c.ceiling(a),
        ]
        for a, b, prefix, reverse, offset, limit in queries
    ]
    for c, queries in value
])`;
    const expected = cases.map(([c, queries]) =>
      queries.map(([a, b, prefix, reverse, offset, limit]) => [
        ...[c.range(a, b), c.range(a), c.range(undefined, b), c.withPrefix(prefix)].map(found => [...found]),
        [...c.range(a, undefined, { reverse, offset, limit })],
        [...c.withPrefix(prefix, { reverse, offset })],
        c.count(a, b),
        c.countWithPrefix(prefix),
        c.floor(a) ?? null,
        c.ceiling(a) ?? null,
      ]),
    );
    expect(await inPython<unknown>(cases, program)).toEqual(expected);
  }),
  60_000,
);

pythonTest("keys match as in a dict, and a number and its BigInt stay apart", async () => {
  const keys = [0, 1, 1n, 2n, 0.5, Number.NaN, 2 ** 60, 2n ** 61n, 2n ** 62n + 1n, 10n ** 5000n, "1", "😀", "\ud83d"];
  const program = `
def position(key):
    assert (key in value) == (value.get(key) is not None)
    return value.get(key)

assert [position(key) for key in value] == list(range(len(value)))
answer([
    [position(key) for key in keys]
    for keys in (
        (0, -0.0, False, np.float16(0), BigInt(0)),
        (1, 1.0, True, np.int8(1), np.True_, BigInt(1)),
        (2, 2.0, np.uint64(2), np.float32(0.5), float("nan"), -np.float32("nan")),
        (2**60, 2.0**60, 2**61, 2.0**61, 2**62 + 1, 10**5000),
        (np.str_("1"), "😀", "\\ud83d\\ude00", "\\ud83d"),
        (2**60 + 1, 2.0**62, 10**400, float("inf"), "\\ude00", b"1", None, undefined, (1,), [1]),
    )
])
assert raises(KeyError, lambda: value["absent"]) == "'absent'"`;
  expect(await inPython<unknown>(SharedMap.from(keys.map((key, i) => [key, i])), program)).toEqual([
    [0, 0, 0, 0, 0],
    [1, 1, 1, 1, 1, 2],
    [3, 3, 3, 4, 5, 5],
    [6, 6, 7, 7, 8, 9],
    [10, 11, 11, 12],
    range(10, () => null),
  ]);
});

pythonTest("an array key is a tuple, whose elements match as in a dict", async () => {
  const keys = [["DE", 1], ["DE", 2n], ["DE", 1n], [], [Number.NaN], range(40, i => i)];
  const program = `
assert all(type(key) is tuple for key in value) and dict(value.items())["DE", 2] == 1
raises(InvalidArgumentError, lambda: value.range(offset=-1))
raises(InvalidArgumentError, lambda: value.with_prefix(("DE",), limit="1"))
raises(InvalidArgumentError, lambda: value.with_prefix((None,)))
found = (("DE", 1), ["DE", 2.0], ("DE", BigInt(1)), (), (float("nan"),), tuple(range(40)))
missing = (("DE",), "DE", ("DE", 1, None), (("DE", 1),), tuple(range(41)))
answer([value.get(key) for key in found + missing])`;
  const map = SharedMap.from(
    keys.map((key, i) => [key, i]),
    { sorted: true },
  );
  expect(await inPython<unknown>(map, program)).toEqual([0, 1, 2, 3, 4, 5, ...range(5, () => null)]);
});

pythonTest("collections behave as Mapping, Set and Sequence", async () => {
  const rows = [{ n: 1, tags: ["x", "y"] }, { n: 2 }, null];
  const nested = SharedMap.from({ a: { list: SharedList.from([SharedMap.from([[7, { v: Int8Array.of(4, 5) }]])]) } });
  const input = [SharedMap.from({ b: 1, a: null }), SharedSet.from(["b", 1], { sorted: true }), SharedList.from(rows)];
  const empty = [SharedMap.from([], { sorted: true }), SharedSet.from([]), SharedList.from([])];
  const program = `
from collections import abc
(m, s, l), rows, nested, empty = value
assert isinstance(m, abc.Mapping) and isinstance(s, abc.Set) and isinstance(l, abc.Sequence)
assert SharedMap[str, int].__origin__ is type(m) and repr(l) == "<SharedList of length 3>"

assert m == {"a": None, "b": 1} == {**m} and m != {"b": 1} and list(reversed(m)) == ["a", "b"]
assert m.get("a", 5) is None and m.get("c", 5) == 5 and m.get_in("a", default=5) is None
assert ("b", 1) in m.items() and None in m.values() and m.keys() & {"a", "c"} == {"a"}
assert s == {1, "b"} and s & {1, 2} == {1} and {1, 2} - s == {2} and type(s | s) is set and s < {1, 2, "b"}
assert l == rows and rows == l and l != rows[:2] and l[::-2] == rows[::-2] and list(reversed(l)) == rows[::-1]
assert l[np.int8(-3)] == rows[0] and l[0] is not l[0] and l.index(None) == 2 and {"n": 2} in l
assert list(l.column("n")) == [1, 2, None] and list(l.column("tags", -1, default="")) == ["y", "", ""]
assert [l.get_in(*path) for path in ((3,), ("n",), (0, 0), (0, []), (0, "tags", 2), (0, "tags", 0, 0))] == [None] * 6
assert nested.get_in("a", "list", 0, 7, "v", -1) == 5 and nested.get_in("a", "list", 0, 8, default=0) == 0
assert not any(empty) and [list(c) for c in empty] == [[]] * 3 and "a" not in empty[1] and empty[0].floor(1) is None
assert (m.sorted, s.sorted) == (False, True)

raises(TypeError, lambda: l["n"])
answer([
    raises(IndexError, lambda: l[-4]),
    raises(InvalidArgumentError, lambda: m.range()),
    raises(InvalidArgumentError, lambda: s.floor(None)),
    raises(InvalidArgumentError, lambda: s.with_prefix(1)),
    raises(TypeError, lambda: SharedMap({"a": 1})),
])`;
  expect(await inPython<unknown>([input, rows, nested, empty], program)).toEqual([
    "SharedList index out of range",
    "Range() needs a sorted SharedMap: build it with { sorted: true }.",
    "Floor() needs a string, a number or a tuple of those, got NoneType.",
    "The prefix must be a string, or a tuple of strings and numbers, got int.",
    "Python cannot build a SharedMap: call SharedMap.from() in Bun, and get it",
  ]);
});

pythonTest("a value that Python refuses fails alone, with its path", async () => {
  const row = { ok: 1, parts: [0, new Map([["error", /x/]]), [new Set([1]), new URL("http://localhost/")]] };
  const map = SharedMap.from<Key, unknown>([
    ["a b", row],
    [1n << 20000n, /x/],
    ["fine", 2],
  ]);
  const program = `
assert value["fine"] == 2 and value.get_in("a b", "ok") == 1 and len(list(value)) == 3
calls = (lambda: value["a b"], lambda: value.get_in("a b", "parts", 2), lambda: value[1 << 20000])
answer([raises(DecodeError, call).split(" has no")[0] for call in calls])`;
  expect(await inPython<unknown>(map, program)).toEqual([
    "$['a b'].parts[1]: a RegExp",
    "$['a b'].parts[2][1]: a URL",
    `$[0x1${"0".repeat(37)}]: a RegExp`,
  ]);
});

pythonTest(
  "a collection and its large arrays are read in place, and keep their object until they are dropped",
  async () => {
    const rows = range(20_000, i => [i, { text: `row ${i}`.repeat(10) }] as const);
    const map = SharedMap.from<Key, unknown>([
      ...rows,
      ["image", new Tensor(new Float32Array(90_000).fill(2), [300, 300])],
    ]);
    const program = `
import gc, tracemalloc
gc.disable()
del value
tracemalloc.start()
shared = store.get("in")
image = shared["image"]
assert shared.get_in(19_999, "text") == "row 19999" * 10
assert tracemalloc.get_traced_memory()[1] < 100_000
assert not image.flags.writeable and np.shares_memory(image, shared["image"])

other = Store.open(name)
store.free("in")
store.close()
rows = iter(shared.values())
del shared
other.put(np.zeros(other.stats()["capacity"] // 2, np.uint8))
assert next(rows) == {"text": "row 0" * 10}
del rows
assert image.sum() == 180_000
used = other.stats()["used"]
del image
assert used - other.stats()["used"] > 2_000_000`;
    const store = freshStore({ capacity: "16MiB" });
    store.put(map, { name: "in", pin: "name" });
    await runPython(PRELUDE + program, store.name);
  },
);

pythonTest("a collection that Python puts again is the same collection in Bun", async () => {
  const store = freshStore({ capacity: "32MiB" });
  const large = SharedMap.from([...EVERY_FORM, ...range(9000, i => [`key ${i}`, i] as const)], { sorted: true });
  const set = SharedSet.from([1, 1n, "a"]);
  const withRefs = SharedList.from(range(70, i => ({ ref: store.put(i), set })));
  const program = `
large, shared_set, with_refs = value
assert store.get(with_refs.get_in(69, "ref")) == 69
after = [1]
answer([{"large": large}, Map(set=shared_set), with_refs, large, after, after, with_refs[0]["set"]])`;
  type Out = [{ large: SharedMap }, Map<string, SharedSet>, typeof withRefs, SharedMap, unknown, unknown, SharedSet];
  const out = await inPython<Out>([large, set, withRefs], program, store);
  // Only a stored collection returns views, whose descriptions include their whole chunk.
  const stored = await store.get(store.put(large));
  expect(describeValue([out[0].large, out[1].get("set")!, out[6]].map(c => [...c]))).toEqual(
    describeValue([stored, set, set].map(c => [...c])),
  );
  expect([out[3] === out[0].large, out[4] === out[5], out[4]]).toEqual([true, true, [1]]);
  expect([out[3].get("key 8999"), out[3].floor("key 10!"), out[6].has(1n)]).toEqual([8999, ["key 10", 10], true]);
  expect(await store.get(out[2].getIn(69, "ref")!)).toBe(69);
});

pythonTest("pickle copies the bytes, and a copy is the collection itself", async () => {
  const store = freshStore();
  const input = [inAllForms(EVERY_FORM).slice(0, 3), SharedList.from([store.put(1)])];
  const program = `
import copy, pickle
for shared in value[0]:
    assert copy.copy(shared) is shared and copy.deepcopy([shared])[0] is shared
    for protocol in (2, 5):
        clone = pickle.loads(pickle.dumps(shared, protocol))
        assert type(clone) is type(shared) and exact(clone) == exact(shared)
clone = pickle.loads(pickle.dumps(value[0][0], 4))
assert not clone["array"].flags.writeable
answer([clone, raises(TypeError, lambda: pickle.dumps(value[1]))])`;
  const [clone, refusal] = await inPython<[SharedMap, string]>(input, program, store);
  expect<unknown>([...clone]).toEqual([...EVERY_FORM]);
  expect(refusal).toStartWith("a ref cannot be pickled");
});

pythonTest("threads read one collection at the same time", async () => {
  const program = `
from concurrent.futures import ThreadPoolExecutor
shared, entries = value
sys.setswitchinterval(1e-6)
with ThreadPoolExecutor(4) as pool:
    results = pool.map(lambda _: exact([(key, shared[key]) for key in shared]), range(8))
    answer([result == exact(entries) for result in results])`;
  expect(await inPython<unknown>([SharedMap.from(EVERY_FORM), EVERY_FORM], program)).toEqual(range(8, () => true));
});

pythonTest("the example decoder lists a collection's entries", async () => {
  const program = `
import json
sys.path[:0] = ${JSON.stringify([join(root, "spec/codec/python")])}
lines, sys.stdin = sys.stdin.read().split(), []
from describe import Describer
from plasmid_decode import Array, decode, entries, is_collection
for line in lines:
    collection = decode(bytes.fromhex(line))
    assert is_collection(collection)
    found = Array(Array(entry) if type(entry) is tuple else entry for entry in entries(collection))
    print(json.dumps(Describer().value(found)))`;
  // In Bun, the large array is a view of a whole chunk, which its description would include.
  const rows = Object.entries(ROWS).map(([name, create]) => [name, range(2, create)] as const);
  const entries = [...EVERY_FORM.filter(([key]) => key !== "array"), ...rows];
  const collections = inAllForms(entries).slice(0, 3) as Iterable<unknown>[];
  const lines = await runPython(program, { stdin: collections.map(each => encode(each).toHex()).join("\n") });
  expect(lines.split("\n").map(line => JSON.parse(line))).toEqual(collections.map(each => describeValue([...each])));
});

pythonTest("the example of a collection in the Python README runs", async () => {
  const readme = readFileSync(join(root, "python", "README.md"), "utf8");
  const [, example] = /## Collections.*?```python\n(.*?)```/s.exec(readme)!;
  const products = { "sku-17": { price: { net: 12 } }, "sku-20": { price: { net: 5 } } };
  freshStore({}, "shop").put(SharedMap.from(products, { sorted: true }), { name: "catalog", pin: "name" });
  expect((await runPython(example!)).split("\n")).toEqual(example!.match(/(?<= {2}# ).*/g)!);
});
