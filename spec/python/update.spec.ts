import { expect } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { arrowTest, pythonTest, runPython, startPython, WITH_ARROW } from "./python.ts";

cleanUpAfterEach();

pythonTest("update stores the result of a function, keeps the pin, and changes nothing on an error", async () => {
  const store = freshStore();
  const program = `
store = Store.open(name)
assert store.update("n", lambda old: [old], pin=False) == [None]
store.pin("n")
calls = []
def racing(old):
    calls.append(old)
    if len(calls) == 1:
        store.put(10, name="other")
        store.update("n", lambda _: 10)
    return old + 1 if old == 10 else 0
assert store.update("n", racing) == 11 and calls == [[None], 10]

async def later(old):
    return 0
for target, change, kind in [
    ("n", lambda old: 1 / 0, ZeroDivisionError),
    ("n", lambda old: object(), EncodeError),
    ("n", later, InvalidArgumentError),
    ("n", 1, InvalidArgumentError),
    ("", lambda old: 1, BadNameError),
    (str(store.find("n")), lambda old: 1, BadNameError),
]:
    try:
        store.update(target, change)
        raise AssertionError(kind)
    except kind:
        pass
store.put([1], name="cart", pin=True)
for target in ["cart", "unbound"]:
    for change in [lambda old: old.append(2), lambda old: undefined]:
        try:
            store.update(target, change, default=[])
            raise AssertionError(target)
        except InvalidArgumentError as error:
            assert "return the new or the old value" in str(error)
assert store.get("cart") == [1] and not store.exists("unbound")
store.free("cart")
store.free("other")

for _ in range(30):
    rows = store.update("rows", lambda old: old + 1, default=np.zeros(100_000), pin="name")
assert rows[0] == 30 and not rows.flags.writeable
`;
  await runPython(program, store.name);
  const objects = [...store.objects()].map(({ name, pins, pinned }) => [name, [pins, pinned.byName]]);
  expect([store.peek("n"), Object.fromEntries(objects)]).toEqual([11, { n: [1, false], rows: [1, true] }]);
});

/** Makes an update lose twice. Its first and third attempts find the name unbound. */
const RETRIED = `
store = Store.open(name)
attempts = []
def retried(change, **options):
    def losing(old):
        attempts.append(1)
        if len(attempts) == 1:
            store.put(0, name="n", pin=True)
        elif len(attempts) == 2:
            store.free("n")
            return 0
        return change(old)
    store.update("n", losing, pin=True, **options)
    assert len(attempts) == 3
    return store.get("n")
`;

pythonTest("each attempt of an update gets its own copy of the default", async () => {
  const program = `
default = {"items": []}
say([retried(lambda old: old["items"].append(1) or old, default=default), default])`;
  expect(await runPython(RETRIED + program, freshStore().name)).toBe("[{'items': [1]}, {'items': []}]");
});

arrowTest("an update stores all rows of a reader that an earlier attempt has consumed", async () => {
  const program = `
import pyarrow as pa
reader = pa.table({"a": [1, 2, 3]}).to_reader()
say(retried(lambda old: reader).num_rows)`;
  expect(await runPython(RETRIED + program, freshStore().name, WITH_ARROW)).toBe("3");
});

pythonTest("no update of Python's threads or of Bun is lost, and a slow one finishes", async () => {
  const store = freshStore();
  const program = `
import threading, time
store = Store.open(name)
def count(seconds, times):
    for _ in range(times):
        store.update("n", lambda old: (seconds and time.sleep(seconds)) or old + 1, default=0)
threads = [threading.Thread(target=count, args=given) for given in [(0, 200), (0, 200), (0.02, 3)]]
say("ready")
for thread in threads:
    thread.start()
for thread in threads:
    thread.join()
store.put(1, name="stop", pin=True)
`;
  const python = startPython(program, store.name);
  await python.line();
  let updates = 0;
  for (; !store.contains("stop"); updates++) store.update<number>("n", (count = 0) => count + 1);
  expect(store.peek("n")).toBe(updates + 403);
});

arrowTest("update replaces a table, which is written through a draft", async () => {
  const store = freshStore();
  const program = `
import pyarrow as pa
store = Store.open(name)
part = pa.table({"id": np.arange(10_000)})
store.put(part, name="table", pin=True)
calls = []
def append(table):
    if not calls:
        calls.append(1)
        store.update("table", append)
    return pa.concat_tables([table, part])
assert store.update("table", append).num_rows == 30_000
`;
  await runPython(program, store.name, WITH_ARROW);
  expect([...store.objects()]).toMatchObject([{ name: "table", pins: 1 }]);
});

pythonTest("update and put keep a dead ref of a stored value, and refuse any other", async () => {
  const program = `
store = Store.open(name)
dead, live = store.put("dead"), store.put("live")
store.put({"dead": dead, "live": live, "n": 0}, name="value", pin="name")
def freeing(old):
    store.free(dead)
    return {**old, "n": 1}
store.update("value", freeing)
store.update("value", lambda old: {**old, "n": old["n"] + 1})
value = store.get(store.put(store.get("value")))
assert value == {"dead": dead, "live": live, "n": 2} and store.get(value["live"]) == "live"
for call in [lambda: store.get(value["dead"]), lambda: store.put([dead])]:
    try:
        call()
        raise AssertionError
    except FreedError:
        pass
try:
    Store.open(arguments[0]).put([value["live"]])
    raise AssertionError
except ObjectLostError:
    pass
`;
  const store = freshStore();
  await runPython(program, store.name, freshStore().name);
  store.check();
});
