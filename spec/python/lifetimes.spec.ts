import { expect } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { arrowTest, pythonTest, runPython, WITH_ARROW } from "./python.ts";

cleanUpAfterEach();

/** Expects a list `values`, each of which takes another path into the store. */
const RULE = `
import time
store = Store.open(name)
def evict_all():
    for _ in range(40):
        store.put(np.zeros(2**20, np.uint8), pin=False)

def present(*targets):
    return [int(store.exists(target)) for target in targets]

def until_gone(*targets):
    deadline = time.monotonic() + 30
    while any(present(*targets)):
        assert time.monotonic() < deadline, present(*targets)
        time.sleep(0.005)

for value in values:
    ref = store.put(value)
    outer = store.put([store.put(value)])
    exported = store.put(value).export()
    store.put(value, name="put", replace=True)
    store.update("updated", lambda _: value)
    store.put(value, name="loose", replace=True, pin=False)
    store.update("loosened", lambda _: value)
    store.update("loosened", lambda _: value, pin=False)
    texts = [str(ref), str(store.get(outer)[0]), exported, str(store.put(value, pin=False))]
    targets = [*texts, "put", "updated", "loose", "loosened"]
    assert present(*targets) == [1, 1, 1, 1, 1, 1, 1, 1], present(*targets)
    del ref, outer
    until_gone(*texts[:2])
    assert present(*targets) == [0, 0, 1, 1, 1, 1, 1, 1], present(*targets)
    evict_all()
    assert present(*targets) == [0, 0, 1, 0, 1, 1, 0, 0], present(*targets)
    store.unpin(exported)
    replaced = str(store.find("put"))
    store.put(1, name="put", replace=True)
    until_gone(exported, replaced)
`;

pythonTest("what is named stays, and what is dropped goes", async () => {
  await runPython(`values = [1, "text" * 30_000, np.zeros(200_000)]${RULE}`, freshStore().name);
});

arrowTest("tables follow the same rule", async () => {
  const values = 'import pyarrow as pa\nvalues = [pa.table({"id": np.zeros(100_000)})]';
  await runPython(values + RULE, freshStore().name, WITH_ARROW);
});

pythonTest("an array keeps its unnamed object, and the exit of its process removes that", async () => {
  const store = freshStore();
  const program = `
store = Store.open(name)
array = store.get(store.put(np.ones(200_000)))
ref = store.put(np.ones(200_000))
store.put(1, name="named")
say(store.stats()["objects"])
`;
  expect(await runPython(program, store.name)).toBe("3");
  store.internals.maintenance.reap();
  expect([...store.objects()].map(({ name }) => name)).toEqual(["named"]);
});

pythonTest("a store that is full of names says so, and shows the largest prefixes", async () => {
  const program = `
store = Store.open(name)
store.put(1, name="settings")
def fill(prefix, value):
    try:
        for i in range(100_000):
            store.put(value, name=f"{prefix}{i}")
    except (StoreFullError, TableFullError) as error:
        say(f"{error.code} {error}")
fill("photos/", np.zeros(5_000_000, np.uint8))
fill("user", 1)
`;
  const [full, tableFull] = (await runPython(program, freshStore({ maxObjects: 64 }).name)).split("\n");
  expect(full).toMatch(
    /^ERR_PLASMID_STORE_FULL .* prefixes: "photos\/\*" 3 \(15,0[\d,]+ bytes\), "settings" 1 .*pin=False/,
  );
  expect(tableFull).toMatch(/^ERR_PLASMID_TABLE_FULL .*Named objects stay .*: "user\*" \d+ \(.*\), "photos\/\*" 3 /);
});
