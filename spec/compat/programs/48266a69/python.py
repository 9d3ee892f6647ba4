"""Updates a value that contains a dead ref, and reads a statistic by its new name."""

from plasmid_store import FreedError, Store

with Store.open("python", capacity="4MiB") as store:
    print("spill_directories:", store.stats()["spill_directories"])
    photo = store.put("photo")
    store.put({"photo": photo, "visits": 0}, name="user", pin=True)
    store.free(photo)
    user = store.update("user", lambda old: {**old, "visits": old["visits"] + 1})
    print("update:", user["visits"])
    try:
        store.get(user["photo"])
    except FreedError as error:
        print("dead ref:", error.code)
Store.destroy("python")
