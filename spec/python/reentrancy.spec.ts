import { expect } from "bun:test";
import { cleanUpAfterEach, freshStore } from "../store/fresh.ts";
import { scaled } from "../support/long.ts";
import { CALLS, TRACING } from "./calls.ts";
import { pythonTest, runPython } from "./python.ts";

cleanUpAfterEach();

/** Uses every part of the exchange: a name, small data, the rows of a lease, and the detail of an error. */
const NESTED = `
store.put("b", name="b", pin=True)
store.put([np.full(5000, 2.0), np.full(5000, 3.0), store.find("b")], name="c", pin=True)
nested_calls = 0
def nested(*_):
    global nested_calls
    nested_calls += 1
    assert store.get(store.put("inner")) == "inner"
    assert store.peek("c")[1][-1] == 3
    assert "taken" in fails(lambda: store.put(1, name="c"))
    assert store.peek("b") == "b"
`;

pythonTest("a reentrant call at any line of another call changes neither result", async () => {
  const store = freshStore();
  const program = `${CALLS}${TRACING}${NESTED}
for call in calls:
    traced(call, nested, "line")
say([nested_calls > 1000, store.peek("b")])
`;
  expect(await runPython(program, store.name)).toBe("[True, 'b']");
  store.check();
});

pythonTest("signal handlers, finalizers and audit hooks can use the store during a call", async () => {
  const store = freshStore();
  const program = `${CALLS}${NESTED}
import signal, weakref
def repeat(count):
    goal = nested_calls + count
    while nested_calls < goal:
        for call in calls:
            call()

def on_alarm(*_):
    nested()
    if is_armed:
        signal.setitimer(signal.ITIMER_REAL, 0.0001)
is_armed = True
signal.signal(signal.SIGALRM, on_alarm)
on_alarm()
repeat(${scaled(100, 5000)})
is_armed = False

class Garbage:
    def __init__(self):
        self.cycle = self
        weakref.finalize(self, nested).atexit = False
    def __del__(self):
        if gc.get_threshold()[0] == 5:
            Garbage()
            nested()
gc.freeze()
gc.set_threshold(5, 1, 1)
Garbage()
repeat(${scaled(100, 5000)})
gc.set_threshold(700)

is_busy = False
def audit(event, _):
    global is_busy
    if not is_busy:
        is_busy = True
        nested()
        is_busy = False
sys.addaudithook(audit)
repeat(50)
is_busy = True
say(store.peek("b"))
`;
  expect(await runPython(program, store.name)).toBe("b");
  store.check();
});

pythonTest("a signal handler can wait for an object or a thread while its own thread waits", async () => {
  const program = `
import os, signal, threading, time
store = Store.open(name)
def put_later(key):
    timer = threading.Timer(0.02, lambda: store.put(key, name=key, pin=True))
    timer.start()
    return timer
def on_alarm(*_):
    timer = put_later("inner")
    say(store.get("inner"))
    timer.join()
    own.extend(os.pipe())  # would get the number of a socket that was closed by mistake
    put_later("outer")
own = []
signal.signal(signal.SIGALRM, on_alarm)
signal.setitimer(signal.ITIMER_REAL, 0.05)
say(store.get("outer"))
os.write(own[1], b"open")
say(os.read(own[0], 4))
`;
  expect(await runPython(program, freshStore().name)).toBe("inner\nouter\nb'open'");
});

pythonTest("a call from another thread at any line of a running call does not block on it", async () => {
  const program = `${CALLS}${TRACING}
from concurrent.futures import ThreadPoolExecutor
with ThreadPoolExecutor(1) as pool:
    answers = set()
    traced(read_large, lambda: answers.add(pool.submit(store.peek, "a").result(20)), "line")
say(answers)
`;
  expect(await runPython(program, freshStore().name)).toBe("{'a'}");
});

pythonTest("closing the store at any line of a call gives its result or StoreClosedError", async () => {
  const store = freshStore();
  const program = `${CALLS}${TRACING}
main = store
outcomes = set()
for call in (read_small, read_large):
    for step in itertools.count():
        store = Store.open(name)
        def close():
            store.close()
            with Store.open(name) as other:  # would reuse the exchange of the closed store
                other.peek("long")
        try:
            if not traced_once(call, close, "line", step):
                break
            outcomes.add("result")
        except StoreClosedError:
            outcomes.add("closed")
        assert main.stats()["handles"] == 0
say(sorted(outcomes))
`;
  expect(await runPython(program, store.name)).toBe("['closed', 'result']");
});

pythonTest("a nested call fails if the store was destroyed, even if a new one has its name", async () => {
  const program = `${TRACING}
store = Store.open(name)
Store.destroy(name)
successor = Store.open(name, capacity="1MiB")
successor.put(1, name="a", pin=True)
answers = set()
def peek():
    try:
        answers.add(store.peek("a"))
    except StoreDestroyedError as error:
        answers.add(error.code)
traced(peek, peek, "call")
say(answers)
`;
  expect(await runPython(program, freshStore().name)).toBe("{'ERR_PLASMID_DESTROYED'}");
});

pythonTest("a finalizer can use its own ref and store, also at the exit of the program", async () => {
  const program = `
import gc
class Owner:
    def __del__(self, say=say, Store=Store, name=name):
        say([self.store.stats()["handles"], self.store.get(self.ref), Store.open(name).closed])
def create():
    store = Store.open(name)
    ref = store.put("kept")
    owner = Owner()
    owner.store, owner.ref, owner.cycle = store, ref, owner
    return owner
create()
gc.collect()
last = create()
`;
  expect(await runPython(program, freshStore().name)).toBe("[1, 'kept', False]\n[1, 'kept', False]");
});

pythonTest("a put that waits for space stores the arrays as they were at call time", async () => {
  const store = freshStore();
  const program = `
import gc
store = Store.open(name)
scratch = np.full(6_000_000, 1, np.uint8)
class Blocker:
    def __init__(self):
        self.cycle, self.ref = self, store.put(np.zeros(12_000_000, np.uint8))
    def __del__(self):
        scratch[:] = 2
gc.disable()
Blocker()
stored = store.get(store.put(scratch))
say([int(stored.max()), int(scratch[0])])
`;
  expect(await runPython(program, store.name)).toBe("[1, 2]");
});

pythonTest("concurrent puts that fit into the store only one at a time all succeed", async () => {
  const program = `
from concurrent.futures import ThreadPoolExecutor
store = Store.open(name, full_timeout=0)
array = np.ones(4_000_000, np.uint8)
def work(_):
    for _ in range(${scaled(5, 100)}):
        store.put(array, name="latest", replace=True)
with ThreadPoolExecutor(8) as pool:
    list(pool.map(work, range(8)))
say(store.get("latest").sum())
`;
  expect(await runPython(program, freshStore().name)).toBe("4000000");
});
