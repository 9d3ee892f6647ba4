import { expect } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { arrowTest, pythonTest, runPython, WITH_ARROW } from "./python.ts";

cleanUpAfterEach();

/** Prints the error of putting each expression in `arguments`. */
const REFUSING = `
store = Store.open(name)
for text in arguments:
    try:
        say(f"stored {store.get(store.put(eval(text)))!r}")
    except EncodeError as error:
        say(error)
`;

async function expectRefused(imports: string, refused: Record<string, string>, options = {}): Promise<void> {
  const output = await runPython(imports + REFUSING, freshStore().name, ...Object.keys(refused), options);
  expect(output.split("\n")).toEqual(Object.values(refused).map(advice => expect.stringContaining(advice)));
}

arrowTest("a pandas.Timestamp keeps its nanoseconds in Python and in Bun", async () => {
  const store = freshStore();
  const program = `
import pandas as pd
store = Store.open(name)
shared = [1]
times = [pd.Timestamp("2024-01-01T02:00:00.123456789+02:00"), pd.Timestamp(-1, tz="UTC"), pd.Timestamp.max.tz_localize("UTC"),
         pd.Timestamp("2024-01-01T00:00:00.5Z"), shared, shared]
say(store.get(store.put(times, name="times", pin=True)) == times)
say(store.get(store.put(pd.NaT, name="invalid", pin=True)))
`;
  expect(await runPython(program, store.name, WITH_ARROW)).toBe("True\nNaT");
  const times = store.peek<unknown[]>("times")!;
  expect(times.slice(0, 3).map(time => (time as Temporal.Instant).epochNanoseconds)).toEqual([
    1_704_067_200_123_456_789n,
    -1n,
    2n ** 63n - 1n,
  ]);
  expect(times[3]).toEqual(new Date("2024-01-01T00:00:00.500Z"));
  expect(times[5]).toBe(times[4]);
  expect(store.peek<Date>("invalid")!.getTime()).toBeNaN();
});

pythonTest("without pandas, an instant with nanoseconds is a datetime64", async () => {
  const store = freshStore();
  const texts = ["2024-01-01T00:00:00.00000001Z", "2024-01-01T00:00:00Z", "-020000-01-01T00:00:00.5Z"];
  store.put(
    texts.map(text => Temporal.Instant.from(text)),
    { name: "instants", pin: true },
  );
  const program = `
sys.modules["pandas"] = None
store = Store.open(name)
instants = store.get("instants")
for each in instants:
    say(each)
store.put(instants[0], name="again", pin=True)
`;
  expect((await runPython(program, store.name)).split("\n")).toEqual([
    "2024-01-01T00:00:00.000000010",
    "2024-01-01 00:00:00+00:00",
    "-20000-01-01T00:00:00.500000",
  ]);
  expect(String(store.peek("again"))).toBe(texts[0]!);
});

pythonTest("scalars are stored exactly, or refused with a suggested lossless conversion", async () => {
  const classes = `
import datetime as dt
class Masked(str):
    def __str__(self):
        return "***"
class Rounded(float):
    def __float__(self):
        return 0.0
class Labelled:
    def __array__(self):
        return np.zeros(1)
`;
  await expectRefused(classes, {
    "np.datetime64(2**64 // 10**6 + 1, 's')": "outside the range of a Date",
    "np.datetime64(2**62, 'Y')": "outside the range of a Date",
    "np.datetime64(1, 'ps')": "finer than nanoseconds",
    "np.datetime64('2024-03')": "stored datetime.datetime(2024, 3, 1, 0, 0,",
    "np.datetime64(3, '10ms')": "stored datetime.datetime(1970, 1, 1, 0, 0, 0, 30000,",
    "[Masked('secret'), Rounded(0.5)]": "stored ['secret', 0.5]",
    "[np.str_('a\\0'), {np.bytes_(b'a\\0')}]": "stored ['a\\x00', {b'a\\x00'}]",
    "np.longdouble(1) / 3": "store str(value)",
    "np.timedelta64(1, 'ns')": 'store value.astype("int64") and its unit',
    "dt.timedelta.max": "store value // timedelta(microseconds=1)",
    "np.zeros(1, complex)": "store array.real and array.imag",
    "Labelled()": "any labels, units or masks separately",
  });
});

arrowTest(
  "pandas, polars and pyarrow values with no exact table form are refused with a suggested lossless conversion",
  async () => {
    const refused = {
      "pd.Timedelta(1)": "store value.isoformat()",
      "pd.NA": "store None",
      "pd.Timestamp(1)": 'use value.tz_localize("UTC")',
      "pd.Categorical(['a'])": "pandas.DataFrame(",
      "pd.Index([1])": "pandas.DataFrame(",
      "pd.array([2**62 + 1, None])": "pandas.DataFrame(",
      "pa.array([2**62 + 1, None])": "pyarrow.table(",
      "{'t': pd.DataFrame({'a': [1, 'x']})}": "$.t: this DataFrame cannot be converted to Arrow",
      "pd.DataFrame([[1, 2]], columns=['a', 'a'])": "Duplicate column names",
      "pd.DataFrame({'a': pd.arrays.SparseArray([1])})": "Sparse pandas data",
      "pl.Series('o', [object()])": "the column 'o' has Python objects",
      "pd.DataFrame({'a': [2**70]})": "this DataFrame cannot be converted to Arrow",
      "pd.Series([pd.Timestamp(1)], dtype=object, name='at')": "the object column 'at' would lose its nanoseconds",
    };
    await expectRefused("import pandas as pd, polars as pl, pyarrow as pa", refused, WITH_ARROW);
  },
);

pythonTest("a subclass is refused if its base type would lose some of it", async () => {
  const classes = `
import collections, datetime, tempfile
class Quantity(np.ndarray):
    pass
class Tagged(list):
    __slots__ = ("__tag", "__weakref__")
class Plain(bytes):
    pass
class Precise(datetime.datetime):
    __slots__ = ("nanosecond",)
class Multi(dict):
    def items(self):
        return [(key, values[0]) for key, values in dict.items(self)]
class Ordered(collections.OrderedDict):
    pass
def given(value, **attributes):
    for key, each in attributes.items():
        setattr(value, key, each)
    return value
`;
  const lost = "has attributes of its own, which would be lost";
  await expectRefused(classes, {
    "[given(np.ones(2).view(Quantity), unit='km')]": `$[0]: Quantity ${lost}`,
    "given(Tagged(), _Tagged__tag=1)": `Tagged ${lost}`,
    "given(Plain(b'a'), encoding='utf-16')": `Plain ${lost}`,
    "given(Precise.now(datetime.timezone.utc), nanosecond=1)": `Precise ${lost}`,
    "given(collections.OrderedDict(), label=1)": `OrderedDict ${lost}`,
    "Multi(a=[1, 2])": "Multi holds other data than its items() show",
    "np.ones((1, 1)).view(np.matrix)": "store numpy.asarray(value)",
    "[Tagged([1]), Ordered(a=1), collections.Counter('a'), BigInt(1)]": "stored [[1], {'a': 1}, {'a': 1}, BigInt(1)]",
    "[Plain(b'a'), np.ones(1).view(Quantity), np.memmap(tempfile.TemporaryFile(), shape=1)]": "stored [array([97]",
  });
});

pythonTest("arguments that would be misread are refused", async () => {
  const program = `
for call in [lambda: Store.open(name).wait("ab", timeout=0), lambda: Store.open(name, full_timeout=float("nan"))]:
    try:
        call()
    except InvalidArgumentError as error:
        say(str(error).partition(":")[0])
`;
  expect(await runPython(program, freshStore().name)).toBe("Targets is 'ab'\nFull_timeout is nan");
});

pythonTest("limits that need more than 32 bits are refused, not truncated", async () => {
  const program = `
for options in [{"max_objects": 2**32 + 100}, {"max_clients": 2**32 + 4}, {"capacity": 2**64 + 2**24}]:
    try:
        Store.open(name, **options)
    except InvalidArgumentError as error:
        say(error.code)
`;
  expect(await runPython(program, freshStore().name)).toBe(Array(3).fill("ERR_PLASMID_INVALID").join("\n"));
});

pythonTest("equal tuples and frozensets are read back as separate containers", async () => {
  const program = `
store = Store.open(name)
tags, cycle = frozenset("a"), []
cycle.append((cycle,))
rows, loop = store.get(store.put([[{"pos": (0, 0), "tags": tags} for _ in range(3)], cycle[0]]))
rows[0]["pos"][0] += 5
rows[0]["tags"].clear()
say([rows[1], loop[0][0][0] is loop[0]])
`;
  expect(await runPython(program, freshStore().name)).toBe("[{'pos': [0, 0], 'tags': {'a'}}, True]");
});

pythonTest("a dict with several NaN keys is refused", () =>
  expectRefused("", { '{float("nan"): 1, float("nan"): 2}': "several NaN keys" }),
);

pythonTest("a write that ignores the read-only flag stays within its read", async () => {
  const program = `
store = Store.open(name)
for length in (1_000, 5_000, 500_000):
    ref = store.put(np.ones(length))
    reads = [store.get(ref) for _ in range(3)]
    addresses = {read.ctypes.data for read in reads}
    for read in reads[:2]:
        ctypes.c_double.from_address(read.ctypes.data).value += 5
    say([len(addresses), *(float(read[0]) for read in (*reads, store.get(ref)))])
`;
  const output = await runPython(`import ctypes\n${program}`, freshStore().name);
  expect(output.split("\n")).toEqual(Array(3).fill("[3, 6.0, 6.0, 1.0, 1.0]"));
});

pythonTest("invalid options are refused before they have an effect", async () => {
  const program = `
store = Store.open(name)
store.put(1, name="x")
for call in (
    lambda: store.put(2, name="x", replace="false"),
    lambda: store.get("x", timeout="1s"),
    lambda: Store.open(name, capacity=0),
):
    try:
        call()
    except InvalidArgumentError:
        say(store.get("x"))
`;
  expect(await runPython(program, freshStore().name)).toBe("1\n1\n1");
});
