/** Python source that the tests of nested and interrupted calls share. */

/** Opens `store`, and defines `calls`: one function for each path through the package, which checks its own result. */
export const CALLS = `
import gc
store = Store.open(name)
store.put("a", name="a", pin=True)
store.put([np.full(5000, 1.0), store.find("a")], name="large", pin=True)
store.put("x" * 70_000, name="long", pin=True)

def fails(call):
    try:
        call()
    except PlasmidError as error:
        return str(error)
def read_small():
    assert store.get("a") == "a"
def read_large():
    array, ref = store.get("large")
    assert array[-1] == 1 and store.peek(ref) == "a"
def read_long():
    assert store.get("long") == "x" * 70_000
def put_small():
    assert store.get(store.put("outer")) == "outer"
def put_and_free():
    store.put(np.ones(5000), name="temp", replace=True)
    assert store.free("temp") and not store.exists("temp")
def find_and_parse():
    assert store.get(store.parse(str(store.find("a")))) == "a"
def put_taken():
    assert 'name "a" is taken' in fails(lambda: store.put(1, name="a"))
def time_out():
    assert "in time" in fails(lambda: store.get("never", timeout=0))
calls = [read_small, read_large, read_long, put_small, put_and_free, find_and_parse, put_taken, time_out]
`;

/** Defines `traced` and `traced_once`, which run code in the middle of the package's functions, as a signal handler does. */
export const TRACING = `
import itertools

def traced(call, action, kind):
    """Runs the action at each trace event of this kind: "call", "line" or "opcode"."""
    def trace(frame, event, _):
        if "plasmid_store" not in frame.f_code.co_filename:
            return None
        frame.f_trace_opcodes = kind == "opcode"
        if event == kind:
            action()
        return trace
    sys._getframe().f_trace_opcodes = True  # Python 3.12 needs this before settrace
    sys.settrace(trace)
    try:
        # An exception inside an except block can leave the old one current, but only in this generator.
        list(call() for _ in [0])
    finally:
        sys.settrace(None)

def traced_once(call, action, kind, step):
    """Runs the action at one such event. Returns False if the call has fewer."""
    steps = itertools.count()
    traced(call, lambda: next(steps) == step and action(), kind)
    return next(steps) > step
`;

/** Defines `interrupt_everywhere`, which raises KeyboardInterrupt at each step of a call in turn, and checks that nothing is left. */
export const INTERRUPTING = `${TRACING}
import os
def interrupt():
    raise KeyboardInterrupt
def resources():
    if sys.version_info >= (3, 14):
        store.stats()  # a trace function can raise where no except clause applies: the next call cleans up
    stats = store.stats()
    return stats["leases"], stats["handles"], len(os.listdir("/proc/self/fd"))
def interrupt_everywhere(call, kind):
    call()
    before = resources()
    for step in itertools.count():
        try:
            assert not traced_once(call, interrupt, kind, step), f"the interrupt at {step} was lost"
            return step
        except KeyboardInterrupt:
            if step % 4 == 0:
                call()  # while the traceback is alive
        assert resources() == before, (call, step, before, resources())
`;
