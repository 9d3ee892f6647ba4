"""Reads a layered collection with array keys, and updates a name. BUN is the Bun program."""

import os
import subprocess

from plasmid_store import Store

WRITER = """
import { Store } from "plasmid-store";
import { SharedMap, SharedSet } from "plasmid-store/collections";
using store = Store.open("python");
const rows = Array.from({ length: 2000 }, (_, i) => [[i % 2 ? "DE" : "FR", i], i]);
const sales = SharedMap.from(rows, { sorted: true }).with([[["AT", 1], -1]]).without([["DE", 1]]);
store.put([sales, SharedSet.from(["aa", "ab", "c"], { sorted: true })], { name: "all", pin: true });
"""

with Store.open("python", capacity="4MiB") as store:
    subprocess.run([os.environ["BUN"], "-e", WRITER], check=True)
    sales, words = store.get("all")
    print("layers:", len(sales), sales["AT", 1], ("DE", 1) in sales)
    print("count:", sales.count(("DE", 0), ("DE", 10)), sales.count_with_prefix(("DE",)))
    print("with_prefix:", list(sales.with_prefix(("FR",), reverse=True, offset=1, limit=2)))
    print("set:", list(words.range("a", "d", reverse=True, limit=2)), words.count("ab"))
    print("put:", store.get(store.put(sales))["AT", 1])
    for _ in range(2):
        print("update:", store.update("visits", lambda old: old + 1, default=0, pin=True))
Store.destroy("python")
