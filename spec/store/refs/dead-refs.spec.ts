import { describe, expect, test } from "bun:test";
import { SharedList, SharedMap } from "../../../src/collections/index.ts";
import { FreedError, ObjectLostError, type ObjectRef, type Store } from "../../../src/index.ts";
import { maintenanceOf } from "../../../src/store/access.ts";
import { cleanUpAfterEach, collected, freshStore } from "../fresh.ts";

cleanUpAfterEach();

type User = { name: string; photo?: ObjectRef };
type Users = SharedMap<number, User>;

const usersOf = (count: number, photo: ObjectRef): Users =>
  SharedMap.from(Array.from({ length: count }, (_, id) => [id, { name: `user ${id}`, ...(id === 1 && { photo }) }]));

/** Frees more objects than the store remembers, after which a freed ref looks lost. */
function forgetFrees(store: Store): void {
  for (let i = 0; i < 5000; i++) store.free(store.put(i, { name: "scratch" }));
}

describe.each([5, 5000])("a map of %d entries with the ref of a freed object", count => {
  test.each([
    ["in an entry", (users: Users) => users.with([[0, { name: "changed" }]])],
    ["in a deleted entry", (users: Users) => users.without([1])],
  ])("%s can be updated across several merges", async (_, first) => {
    const store = freshStore();
    const photo = store.put("photo");
    store.put(usersOf(count, photo), { name: "users", pin: "name" });
    const hasEntry = store.update<Users>("users", users => first(users!)).has(1);
    store.free(photo);
    photo[Symbol.dispose]();
    for (let round = 0; round < 30; round++) {
      const changes = Array.from({ length: count / 10 }, (_, i) => [2 + i * 7 + round, { name: `${round}` }] as const);
      await store.updateAsync<Users>("users", users => users!.with([...changes, [0, { name: `${round}` }]]));
      if (round % 10 !== 5) continue;
      Bun.gc(true);
      forgetFrees(store);
    }
    const users = await store.get<Users>("users");
    expect(users.get(0)).toEqual({ name: "29" });
    expect(users.has(1)).toBe(hasEntry);
    if (hasEntry) expect(users.get(1)!.photo!.equals(photo)).toBe(true);
    if (hasEntry) expect(store.contains(users.get(1)!.photo!)).toBe(false);
    maintenanceOf(store).verify();
  });
});

test("a value with a freed ref can be updated and put again, and holds its other refs", async () => {
  const store = freshStore();
  const [dead, live] = [store.put("dead"), store.put("live")];
  type Value = { dead: ObjectRef; live: ObjectRef; list: SharedList<ObjectRef>; n: number };
  store.put({ dead, live, list: SharedList.from([dead, live]), n: 0 }, { name: "value", pin: "name" });
  store.update<Value>("value", old => {
    store.free(dead);
    return { ...old!, n: 1 };
  });
  for (const ref of [dead, live]) ref[Symbol.dispose]();
  store.put({ ...store.getSync<Value>("value"), n: 2 }, { name: "value", replace: true, pin: "name" });
  await collected(() => store.stats().objects === 2);
  expect(store.holders(store.getSync<Value>("value").live).map(({ kind }) => kind)).toContain("containment");
  const value = store.getSync<Value>("value");
  expect([value.n, store.getSync(value.live), store.getSync(value.list.at(1)!)]).toEqual([2, "live", "live"]);
  expect(() => store.getSync(value.dead)).toThrow(FreedError);
  expect(() => store.getSync(value.list.at(0)!)).toThrow(FreedError);
  maintenanceOf(store).verify();
});

test("a put still refuses a ref that was freed before any container had it", () => {
  const store = freshStore();
  const ref = store.put("gone");
  store.free(ref);
  expect(() => store.put({ ref })).toThrow(FreedError);
  expect(() => store.put(usersOf(5, ref))).toThrow(FreedError);
  store.put(usersOf(5000, store.put("photo")), { name: "users", pin: "name" });
  expect(() => store.update<Users>("users", users => users!.with([[7, { name: "", photo: ref }]]))).toThrow(FreedError);
});

test("another store still refuses the live refs of a container", () => {
  const [store, other] = [freshStore(), freshStore()];
  const photo = store.put("photo");
  for (const value of [{ photo }, usersOf(5, photo), usersOf(5000, photo).without([2])])
    expect(() => other.put(store.getSync(store.put(value)))).toThrow(ObjectLostError);
});
