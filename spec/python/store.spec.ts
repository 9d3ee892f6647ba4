import { expect } from "bun:test";
import { existsSync, readFileSync, renameSync } from "node:fs";
import { join } from "node:path";
import { root } from "../../scripts/paths.ts";
import { Store } from "../../src/index.ts";
import { ExportFlag } from "../../src/native/code.ts";
import type { Tensor } from "../../src/tensor/index.ts";
import { cleanUpAfterEach, collected, directory, freshName, freshStore } from "../store/fresh.ts";
import { removeFoldersAfterEach, spillFolder } from "../store/spill-folder.ts";
import { scaled } from "../support/long.ts";
import { endPython, pythonTest, runPython, startPython } from "./python.ts";

cleanUpAfterEach();
removeFoldersAfterEach();

pythonTest("names, refs and pins work the same in Python and JavaScript", async () => {
  const store = freshStore();
  using ref = store.put({ from: "Bun" });
  store.put([ref, new Float64Array(10_000).fill(2)], { name: "list", pin: true });
  const program = `
store = Store.open(name)
ref, array = store.get("list")
say(store.get(ref) == {"from": "Bun"} and ref == store.parse(arguments[0]))
say(array.sum())
say(store.put([ref, 1], name="answer").export())
say("list" in store and store.exists(ref) and not store.exists("none"))
say(store.find("none") is None and store.find("list") != ref)
store.unpin("list")
try:
    store.unpin("list")
except NotPinnedError as error:
    say(error.code)
store.touch("answer")
say(store.free(store.find("list")))
say(store.free("list"))
try:
    store.put(2, name="answer")
except NameTakenError as error:
    say(error)
store.put(3, name="answer", replace=True, pin="name")
store.put(np.zeros(100_000), name="zeros", pin=True)
say(store.peek("zeros").shape)
say(store.peek("none", "nothing"))
try:
    store.put(4, pin="names")
except InvalidArgumentError as error:
    say(error.code)
`;
  const lines = (await runPython(program, store.name, String(ref))).split("\n");
  const [, , text] = lines;
  expect(lines.filter(line => line !== text)).toEqual([
    "True",
    "20000.0",
    "True",
    "True",
    "ERR_PLASMID_NOT_PINNED",
    "True",
    "False",
    `The name "answer" is taken (object 'answer', store "${store.name}"). Pass replace=True to rebind the name, or free the other object.`,
    "(100000,)",
    "nothing",
    "ERR_PLASMID_INVALID",
  ]);
  const [inner, one] = store.getSync(store.parse<[typeof ref, number]>(text!, { adopt: true }));
  expect([inner.equals(ref), one, store.peek("answer")]).toEqual([true, 1, 3]);
});

pythonTest("Python and JavaScript can wait for each other's objects", async () => {
  const store = freshStore();
  const child = startPython(
    `
store = Store.open(name)
say("ready")
say(store.get("question"))
store.put("answer", name="answer", pin=True)
try:
    store.get("never", timeout=0.05)
except TimedOutError as error:
    say(error.code)
say(store.wait(["question", "never"], count=1))
say(store.wait(["never"], timeout=0.05))
ready, pending = store.wait(["a", "b", "c"], count=2)
say([ready, pending])
`,
    store.name,
  );
  expect(await child.line()).toBe("ready");
  await child.blocked();
  store.put("question!", { name: "question", pin: true });
  expect(await child.line()).toBe("question!");
  expect(await store.get<string>("answer")).toBe("answer");
  expect(await child.line()).toBe("ERR_PLASMID_TIMED_OUT");
  expect(await child.line()).toBe("(['question'], ['never'])");
  expect(await child.line()).toBe("([], ['never'])");
  store.put(1, { name: "c", pin: true });
  await child.blocked();
  store.put(1, { name: "a", pin: true });
  expect(await child.line()).toBe("[['a', 'c'], ['b']]");
  expect(await child.exited).toBe(0);
});

pythonTest("an array outlives its store, and its lease ends with the array", async () => {
  const store = freshStore();
  store.put(new Float64Array(100_000).fill(0.5), { name: "x", pin: true });
  const child = startPython(
    `
def read():
    with Store.open(name) as store:
        return store.get("x")
array = read()
part = array[10:20]
del array
say("closed")
input()
say(part.sum())
del part
say("gone")
input()
`,
    store.name,
  );
  expect(await child.line()).toBe("closed");
  const isLeased = () => [...store.objects()].some(({ leases }) => leases > 0);
  store.free("x");
  store.put(new Uint8Array(15_000_000).fill(1));
  expect(isLeased()).toBe(true);
  child.send("");
  expect(await child.line()).toBe("5.0");
  expect(await child.line()).toBe("gone");
  // The notifier thread of the other process ends the lease.
  expect(await collected(() => !isLeased(), 300)).toBe(true);
});

pythonTest(
  "repeated reads, writes and openings do not leak memory",
  async () => {
    const store = freshStore();
    store.put({ x: new Float64Array(10_000) }, { name: "large", pin: true });
    store.put({ x: [1, "a"], ref: store.put(1) }, { name: "small", pin: true });
    const program = `
import resource
def grown(times, work):
    for _ in range(${scaled(500, 2000)}):
        work()
    before = resident()
    for _ in range(times):
        work()
    return resident() - before
def resident():
    with open("/proc/self/statm") as file:
        _, all_pages, shared, *_ = map(int, file.read().split())
    return (all_pages - shared) * resource.getpagesize()
store = Store.open(name)
say(grown(${scaled(40_000, 100_000)}, lambda: store.get("large")))
say(grown(${scaled(4000, 20_000)}, lambda: store.get("small")))
say(grown(${scaled(4000, 20_000)}, lambda: store.put([1, 2])))
say(grown(300, lambda: Store.open(name).close()))
say(store.stats()["tokens"] < 1_000)
`;
    const [large, small, put, open, few] = (await runPython(program, store.name)).split("\n");
    // A leak of one lease or one array per get would be at least 4 MB.
    for (const grown of [large, small, put, open]) expect(Number(grown)).toBeLessThan(3_000_000);
    expect(few).toBe("True");
  },
  60_000,
);

pythonTest("a killed Python process is cleaned up like any other", async () => {
  const store = freshStore();
  store.put(new Uint8Array(1_000_000), { name: "x", pin: true });
  const child = startPython(
    `
store = Store.open(name)
kept = [store.get("x"), store.put(np.zeros(100_000)), store.put(1)]
say(store.stats()["clients"])
input()
`,
    store.name,
  );
  expect(await child.line()).toBe("2");
  expect(store.holders().map(({ pid }) => pid)).toContain(child.pid);
  await child.kill();
  store.free("x");
  expect(store.put(new Uint8Array(15_000_000))).toBeDefined();
  expect(store.stats()).toMatchObject({ clients: 1, reapedTotal: 1 });
  store.check();
});

pythonTest("a forked child cannot use its parent's store, but can open the store again", async () => {
  const store = freshStore();
  store.put(new Float64Array(10_000).fill(3), { name: "x", pin: true });
  const program = `
import multiprocessing, os, warnings
warnings.simplefilter("ignore")  # of threads at a fork
store = Store.open(name)
array = store.get("x")

def work(factor):
    with Store.open(name) as own:
        return float(own.get("x").sum()) * factor

def refused(_):
    try:
        store.get("x")
    except ForkedError as error:
        return str(error)

with multiprocessing.get_context("fork").Pool(2) as pool:
    say(pool.map(work, [1, 2, 3]))
    say(pool.map(refused, [1])[0])
child = os.fork()
if child == 0:
    array.sum()
    os._exit(0)
say(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]))
say(array.sum())
store.close()
`;
  const { code, stdout, stderr } = await endPython(program, store.name);
  expect(stdout.split("\n")).toEqual([
    "[30000.0, 60000.0, 90000.0]",
    `A forked child cannot use the store of its parent (store "${store.name}"). Open the store again in the child.`,
    "-11",
    "30000.0",
  ]);
  expect(stderr).toStartWith("plasmid: a forked process used a view of an object that its parent had read.");
  expect(stderr.trim().split("\n").length).toBe(1);
  expect(code).toBe(0);
  expect(await collected(() => store.stats().clients === 1)).toBe(true);
});

pythonTest("refs keep their identity in a copy, and errors keep their fields between processes", async () => {
  const program = `
import copy, multiprocessing
def fail(call):
    store = Store.open(name)
    if call == "get":
        store.get("none", timeout=0)
    elif call == "put":
        store.put({"a": print})
    store.put(1, name="taken")
with Store.open(name, capacity=np.int64(1 << 23)) as store:
    ref = store.put(1, name="taken")
    say(copy.deepcopy([ref])[0] is copy.copy(ref) is ref)
    try:
        store.get("none", timeout=float("nan"))
    except InvalidArgumentError as error:
        say(error)
with multiprocessing.get_context("fork").Pool(1) as pool:
    for call in ["get", "put", "name"]:
        try:
            pool.apply_async(fail, [call]).get(20)
        except PlasmidError as error:
            say(f"{error.code} {getattr(error, 'path', None)} {str(error).count('Pass')}")
`;
  const store = freshStore({ capacity: "8MiB" });
  expect((await runPython(program, store.name)).split("\n")).toEqual([
    "True",
    "The timeout is nan: pass seconds, or None.",
    "ERR_PLASMID_TIMED_OUT None 0",
    "ERR_PLASMID_ENCODE $.a 0",
    "ERR_PLASMID_NAME_TAKEN None 1",
  ]);
});

pythonTest("threads can share a store after the thread that opened it has ended", async () => {
  const store = freshStore({ capacity: "64MiB" });
  const program = `
from concurrent.futures import ThreadPoolExecutor
from threading import Thread
opened = []
opener = Thread(target=lambda: opened.append(Store.open(name)))
opener.start()
opener.join()
store, = opened
def work(thread):
    for i in range(${scaled(100, 300)}):
        ref = store.put({"n": i, "x": np.full(5_000, thread, np.float64)})
        value = store.get(ref)
        assert value["n"] == i and value["x"].sum() == 5_000 * thread
        store.put([thread, i], name=f"{thread}/{i % 5}", replace=True, pin="name")
    return store.get(f"{thread + 1}/0" if thread < 7 else "0/0")[0]
with ThreadPoolExecutor(8) as pool:
    say(list(pool.map(work, range(8))))
`;
  expect(await runPython(program, store.name)).toBe("[1, 2, 3, 4, 5, 6, 7, 0]");
  store.check();
});

pythonTest("a full store evicts objects, then moves arrays to private memory, and then raises an error", async () => {
  const store = freshStore();
  const program = `
store = Store.open(name)
for i in range(40):
    store.put(np.full(500_000, i, np.uint8), pin=False)
arrays = [store.get(store.put(np.full(3_000_000, i, np.uint8))) for i in range(8)]
say([int(array[-1]) for array in arrays])
refs = []
try:
    for i in range(8):
        refs.append(store.put(np.zeros(3_000_000, np.uint8)))
except StoreFullError as error:
    say(len(refs))
    say(error.code)
    say("3,000" in str(error) and "largest" in str(error))
refs.clear()
store.put(np.zeros(3_000_000, np.uint8))
`;
  expect((await runPython(program, store.name)).split("\n")).toEqual([
    "[0, 1, 2, 3, 4, 5, 6, 7]",
    "5",
    "ERR_PLASMID_STORE_FULL",
    "True",
  ]);
});

pythonTest("objects on disk are restored, in place or as a copy", async () => {
  const store = freshStore({ spill: spillFolder() });
  const refs = Array.from({ length: 12 }, (_, i) => store.put(new Uint8Array(3_000_000).fill(i)));
  const large = store.put(new Uint8Array(20_000_000).fill(99));
  expect(store.stats().spilled).toBeGreaterThan(5);
  const program = `
store = Store.open(name)
assert store.stats()["spill_directories"] == 1
arrays = [store.get(store.parse(text)) for text in arguments]
say([int(array[-1]) for array in arrays])
`;
  const texts = [...refs, large].map(ref => ref.export());
  expect(await runPython(program, store.name, ...texts)).toBe("[0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 99]");
});

pythonTest("a process that cannot see the spill directory is told so, and loses nothing", async () => {
  const folder = join(spillFolder(), "spill");
  const store = freshStore({ capacity: "2MiB", spill: folder });
  for (let i = 0; i < 8; i++) store.put(new Uint8Array(500_000).fill(i), { name: `n${i}`, pin: true });
  renameSync(folder, `${folder}-away`);
  const program = `
from plasmid_store import SpillError, StoreFullError
store = Store.open(name)
def reason(kind, call):
    try:
        call()
    except kind as error:
        return "cannot see the store's spill directory" in str(error)
say([reason(SpillError, lambda: store.get("n0")), reason(StoreFullError, lambda: store.put(bytes(1_500_000)))] == [True, True])
`;
  expect(await runPython(program, store.name)).toMatch(/^true$/i);
  renameSync(`${folder}-away`, folder);
  expect(store.peek<Uint8Array>("n0")).toHaveLength(500_000);
});

pythonTest("Python's defaults yield, and a store adopts what Python states", async () => {
  const name = freshName();
  await runPython("Store.open(name)", name);
  const store = freshStore({ capacity: "2MiB" }, name);
  const { stderr } = await endPython("Store.open(name, max_objects=100); Store.open(name, max_objects=200)", name);
  expect(stderr).toMatch(/PlasmidWarning: \[PLASMID_NOT_ADOPTED\].*maxObjects is 100, not 200/);
  expect(store.stats()).toMatchObject({ capacity: 2 ** 21, maxObjects: 100 });
});

pythonTest("Python creates stores where Bun finds them, and creates no directory for a missing store", async () => {
  const name = freshName();
  const none = join(directory, "none");
  const program = `
for directory in [None, arguments[0]]:
    try:
        Store.open(name, must_exist=True, directory=directory)
    except StoreNotFoundError as error:
        say(error.code)
store = Store.open(name, capacity="2MiB", max_objects=100)
store.put("here", name="x", pin=True)
store.close()
store.close()
try:
    store.get("x")
except StoreClosedError as error:
    say(error.code)
try:
    Store.open(name, capacity="3MiB")
except CapacityError as error:
    say(error)
for call in [lambda: Store.open(5), lambda: Store.open("a/../b"), lambda: Store.open("x", capacity="much"),
             lambda: Store.open("x", directory="relative")]:
    try:
        call()
    except PlasmidError as error:
        say(error.code)
`;
  const lines = (await runPython(program, name, none)).split("\n");
  expect(lines).toEqual([
    "ERR_PLASMID_NO_STORE",
    "ERR_PLASMID_NO_STORE",
    "ERR_PLASMID_CLOSED",
    `The store has a capacity of 2097152 bytes, not 3145728 (store "${name}"). Open it without a capacity to accept the existing one.`,
    "ERR_PLASMID_BAD_NAME",
    "ERR_PLASMID_BAD_NAME",
    "ERR_PLASMID_INVALID",
    "ERR_PLASMID_INVALID",
  ]);
  expect(existsSync(none)).toBe(false);
  const store = freshStore({ capacity: undefined, mustExist: true }, name);
  expect([store.peek("x"), store.stats().capacity, store.stats().maxObjects]).toEqual(["here", 2 ** 21, 100]);
  await runPython("Store.destroy(name)", name);
  expect(Store.list({ directory })).not.toContain(name);
});

pythonTest("any string is a valid name in both languages, except a ref string", async () => {
  const store = freshStore();
  const names = ["https://example.com/a/", "/x", "../y", "..", "\ufeffa", "plasmid:"];
  for (const name of names) store.put(name, { name });
  const ref = store.put("by its ref", { name: "n" });
  const draft = store.allocate(Uint8Array, 2);
  const program = `
import json
store = Store.open(name)
names = json.loads(arguments[0])
say(all(store.get(each) == each == store.get(store.find(each)) for each in names))
store.put("again", name=names[0], replace=True)
text = arguments[1]
for each in (text, text + "!7." + 16 * "0"):
    say([store.get(each), store.peek(each), store.exists(each), store.find(each) == store.find("n")])
    say(store.wait([each]) == ([each], []))
try:
    store.put(1, name=text)
except BadNameError as error:
    say(error)
say(store.wait([arguments[2]], timeout=0) == ([], [arguments[2]]))
say([store.free(text), store.free(text), store.exists(text), store.find(text)])
`;
  const text = String(ref);
  const lines = (await runPython(program, store.name, JSON.stringify(names), text, String(draft.ref))).split("\n");
  draft.abort(); // not earlier: an unused draft may be collected
  const reads = ["['by its ref', 'by its ref', True, True]", "True"];
  expect(lines).toEqual([
    "True",
    ...reads,
    ...reads,
    `'${text}' is a ref string, which cannot be used as a name.`,
    "True",
    "[True, False, False, None]",
  ]);
  expect(store.peek<string>(names[0]!)).toBe("again");
});

pythonTest("the example of the Python README runs", async () => {
  const readme = readFileSync(join(root, "python", "README.md"), "utf8");
  const [, example] = /```python\n(.*?)```/s.exec(readme)!;
  expect(await runPython(example!)).toBe("(1000, 64)");
  const store = freshStore({ capacity: undefined, mustExist: true }, "features");
  expect(store.peek<{ rows: Tensor }>("latest")!.rows.shape).toEqual([1000, 64]);
});

pythonTest("the weak pins that JSON refs left in a store of 0.8 do not fill the store for Python", async () => {
  const store = freshStore({ capacity: "1MiB" });
  const { segment } = store.internals;
  for (let i = 0; i < 10; i++)
    segment.check(segment.byRef.export(store.put(new Uint8Array(100_000)), ExportFlag.SHARED, 0));
  store.close();
  const program = "say(Store.open(name).put(np.zeros(100_000)) is not None)";
  expect(await runPython(program, store.name)).toBe("True");
});

pythonTest("the error of a fragmented store says so, and names a capacity that works", async () => {
  const store = freshStore({ capacity: "10MiB" });
  const first = store.put(new Uint8Array(4_000_000));
  store.put(new Uint8Array(2_000_000), { pin: true });
  store.free(first);
  first[Symbol.dispose]();
  const program = `
try:
    Store.open(name, full_timeout=0).put(np.zeros(5_000_000, np.uint8))
    say("fits")
except StoreFullError as error:
    say(error)`;
  expect(await runPython(program, store.name)).toContain('fragmented; a capacity of "16MiB"');
  store.resize("16MiB");
  expect(await runPython(program, store.name)).toBe("fits");
});
