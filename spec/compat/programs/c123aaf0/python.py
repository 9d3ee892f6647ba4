"""Uses every method and option of the Python package."""

import numpy as np
from plasmid_store import BigInt, Map, ObjectRef, PlasmidError, Store, undefined

with Store.open("python", capacity="4MiB", max_objects=100, max_clients=4, full_timeout=0) as store:
    value = {"big": BigInt(2**70), "map": Map({1: "one"}), "none": None, "undefined": undefined}
    ref = store.put(value, name="value", pin=True)
    print("get:", isinstance(ref, ObjectRef), store.get(ref, timeout=60))
    store.put(np.arange(10_000.0).reshape(100, 100), name="array", replace=True, pin="name")
    array = store.get("array")
    print("array:", array.dtype, array.shape, float(array.sum()), array.flags.writeable)
    print("peek:", store.peek("none", "default"), store.exists("value"), "none" in store)
    print("refs:", store.find("value") == ref, store.parse(ref.export(), adopt=True) == ref)
    print("wait:", store.wait(["value", "none"], count=1, timeout=60))
    store.pin(ref)
    store.touch(ref)
    store.unpin(ref)
    print("keys stats:", *sorted(store.stats()))
    print("free:", store.free("value"), store.free("value"))
    for fail in (
        lambda: store.get(ref),
        lambda: store.get("none", timeout=0),
        lambda: store.put(1, name="array"),
        lambda: store.put(object()),
        lambda: Store.open("none", must_exist=True),
    ):
        try:
            fail()
        except PlasmidError as error:
            print("error:", type(error).__name__, error.code)
print("closed:", store.closed)
Store.destroy("python")
