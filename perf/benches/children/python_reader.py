"""Puts and gets 200 MB, a small record and lists: through a store, shared_memory and pickle 5.

Prints one JSON line with the microseconds per round of each workload. Every round runs them all.
"""

import json
import pickle
import sys
import time
from functools import partial
from multiprocessing.shared_memory import SharedMemory

import numpy as np
from plasmid_store import Store

directory, rounds = sys.argv[1], int(sys.argv[2])
BYTES = 200_000_000
RECORD = {"id": 7, "name": "a record", "share": 0.25, "tags": ["a", "b"], "nothing": None}

array = np.full(BYTES // 8, 0.5)
store = Store.open("python", directory=directory, capacity="700MB", lifetime="last-close")
store.put(array, name="large", pin="name")
store.put(RECORD, name="small", pin="name")
shared = SharedMemory(create=True, size=BYTES)
view = np.ndarray(array.shape, array.dtype, shared.buf)
view[:] = array
message = pickle.dumps(array, protocol=5)
record = pickle.dumps(RECORD, protocol=5)


def attach():
    memory = SharedMemory(shared.name)
    last = np.ndarray(array.shape, array.dtype, memory.buf)[-1]
    memory.close()
    return last


def copy():
    view[:] = array


WORKLOADS = {
    "get": lambda: store.get("large")[-1],
    "get beside shared_memory": attach,
    "get beside pickle": lambda: pickle.loads(message)[-1],
    "put": lambda: store.put(array, name="large", replace=True, pin="name"),
    "put beside shared_memory": copy,
    "put beside pickle": lambda: pickle.dumps(array, protocol=5),
    "small get": lambda: store.get("small"),
    "small get beside pickle": lambda: pickle.loads(record),
    "small put": lambda: store.put(RECORD),
    "small put beside pickle": lambda: pickle.dumps(RECORD, protocol=5),
}
LISTS = {
    "records": [{"id": i, "name": f"n{i}", "price": i / 4, "sold": i < 9} for i in range(10_000)],
    "floats": [i / 8 for i in range(10_000)],
    "strings": [f"user-{i}" for i in range(10_000)],
}
for name, values in LISTS.items():
    store.put(values, name=name)
    WORKLOADS |= {
        f"{name} get": partial(store.get, name),
        f"{name} get beside pickle": partial(pickle.loads, pickle.dumps(values, protocol=5)),
        f"{name} put": partial(store.put, values),
        f"{name} put beside pickle": partial(pickle.dumps, values, protocol=5),
    }

times = {what: [] for what in WORKLOADS}
for iteration in range(rounds + 3):
    for what, work in WORKLOADS.items():
        repeats = 1_000 if what.startswith("small") else 1
        time.sleep(0.02)  # pause, since the scheduler tends to preempt after a large copy
        start = time.perf_counter_ns()
        for _ in range(repeats):
            work()
        spent = (time.perf_counter_ns() - start) / repeats / 1000
        if iteration >= 3:
            times[what].append(spent)
view = None  # close() fails while a view exists
shared.close()
shared.unlink()
store.close()
print(json.dumps(times))
