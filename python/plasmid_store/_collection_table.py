"""One table of a collection: its base, or a layer of changes. See docs/internals/format.md."""

from __future__ import annotations

import struct
from bisect import bisect_left, bisect_right
from typing import Any

import numpy as np

from ._collection_cursor import DELETED, Area, Cursor, bytes_of, damaged
from ._collection_keys import Key, is_same_key
from ._collection_values import MAX_ITEMS, ReadMessage, ValueReader
from ._fault import Fault

_VERSIONS = (1, 2)
_SLOT = struct.Struct("<II")
_CHUNK_MASK = 0xFF
_PROBE_BUDGET = 1024
_MISMATCH_COST = 8


def check_version(layout: Any) -> None:
    version = layout.get("version") if isinstance(layout, dict) else None
    if type(version) is not int:
        damaged("it has no format version")
    if version not in _VERSIONS:
        what = f"the collection has format version {version}, but this release reads 1 and 2"
        raise Fault(f"{what}: upgrade plasmid-store")


class Table:
    """Entries and their hash table. The bytes are checked as they are read, not up front."""

    def __init__(self, layout: Any, is_keyed: bool, read_message: ReadMessage) -> None:
        check_version(layout)
        self.items = Area(layout.get("entries"), MAX_ITEMS)
        self.reader = ValueReader(layout, read_message)
        self.count = self.items.count
        """The number of entries in the version that ends with this table."""
        if is_keyed:
            self._index = bytes_of(layout.get("index"), "<i4")
            self.seed: Any = layout.get("seed")
            if not self._index or len(self._index) % _SLOT.size or type(self.seed) is not int:
                damaged("its hash table has the wrong size, or no seed")

    def probe(self, key: Key, code: int) -> Cursor | None:
        """Returns a cursor after the key, whose hash is `code`, or None."""
        tag = code * 0x297A2D39 & 0xFFFFFFFF & ~_CHUNK_MASK | 0x100
        slots = len(self._index) // _SLOT.size
        slot = code >> 1
        budget = _PROBE_BUDGET
        while budget > 0:
            offset, word = _SLOT.unpack_from(self._index, slot % slots * _SLOT.size)
            if word == 0:
                break
            if word & ~_CHUNK_MASK == tag:
                cursor = self.items.item_at(word & _CHUNK_MASK, offset)
                if is_same_key(cursor.read_key(), key):
                    return cursor
                budget -= _MISMATCH_COST
            budget -= 1
            slot += 1
        return None


class Layer(Table):
    """Turns the sequence of `count_below` entries into the next one."""

    def __init__(self, layout: Any, read_message: ReadMessage, count_below: int) -> None:
        super().__init__(layout, True, read_message)
        self._positions = bytes_of(layout.get("positions"), "<u4").cast("I")
        self._removed = bytes_of(layout.get("removed"), "<u4").cast("I")
        self._count_below = count_below
        self._ranks: memoryview | None = None
        self.count = count_below - len(self._removed) + len(self._positions)
        is_consistent = (
            len(self._positions) <= self.items.count and len(self._removed) <= count_below
        )
        if not is_consistent or self.count > MAX_ITEMS:
            damaged("a layer has the wrong size")

    def locate(self, position: int) -> tuple[bool, int]:
        """Returns True and the item at a position, or False and the entry's position below."""
        if self._ranks is None:
            _ranks_of(self._positions, self.count)
            self._ranks = _ranks_of(self._removed, self._count_below)
        own = bisect_left(self._positions, position)
        if own < len(self._positions) and self._positions[own] == position:
            return True, own
        return False, position - own + bisect_right(self._ranks, position - own)


def is_tombstone(cursor: Cursor) -> bool:
    """Returns whether the entry whose key the cursor has just passed marks a deletion."""
    return cursor.at < cursor.end and cursor.data[cursor.at] == DELETED


def _ranks_of(listed: memoryview, count: int) -> memoryview:
    """Checks a list of positions. Returns how many unlisted ones precede each of them."""
    ranks = np.asarray(listed, np.int64) - np.arange(len(listed))
    if listed and (listed[-1] >= count or (ranks[1:] < ranks[:-1]).any()):
        damaged("the positions in its layers don't match its entries")
    return ranks.data
