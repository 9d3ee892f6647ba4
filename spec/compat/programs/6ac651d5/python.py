"""Reads the collections and a message of format 2 that Bun has put. BUN is the Bun program."""

import os
import subprocess
from collections.abc import Mapping, Sequence, Set

from plasmid_store import Store

WRITER = """
import { Store } from "plasmid-store";
import { SharedList, SharedMap, SharedSet } from "plasmid-store/collections";
using store = Store.open("python");
const products = { pear: { net: 4 }, apple: { net: 3 }, plum: { net: 5 } };
const rows = Array.from({ length: 100 }, (_, id) => ({ id, kind: "a repeated string" }));
const sorted = { sorted: true };
const values = [SharedMap.from(products, sorted), SharedSet.from([5, 2], sorted)];
store.put([...values, SharedList.from(Object.values(products)), rows], { name: "all", pin: true });
"""

with Store.open("python", capacity="4MiB") as store:
    subprocess.run([os.environ["BUN"], "-e", WRITER], check=True)
    catalog, primes, prices, rows = store.get("all")
    print("types:", isinstance(catalog, Mapping), isinstance(primes, Set))
    print("map:", len(catalog), catalog["pear"], "fig" in catalog, list(catalog))
    print("get_in:", catalog.get_in("plum", "net"), catalog.get_in("fig", default="none"))
    print("range:", list(catalog.range("b", "pl")), list(catalog.with_prefix("pl")))
    print("nearest:", catalog.floor("b"), catalog.ceiling("b"), primes.floor(4), primes.ceiling(4))
    print("set:", list(primes), 2 in primes, list(primes.range(3)))
    print("list:", isinstance(prices, Sequence), prices[-1], list(prices.column("net")))
    print("rows:", len(rows), rows[99])
    print("put:", dict(store.get(store.put(catalog)).items()) == dict(catalog.items()))
Store.destroy("python")
