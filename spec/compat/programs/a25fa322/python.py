"""Gets the warning about an update that returns None."""

import warnings

from plasmid_store import Store

with Store.open("python", capacity="4MiB") as store:
    store.put(1, name="visits", pin=True)
    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always")
        print("update:", store.update("visits", lambda old: None))
    print("warnings:", [warning.category.__name__ for warning in caught])
Store.destroy("python")
