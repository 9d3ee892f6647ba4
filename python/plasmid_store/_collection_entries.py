"""Finds the entries of a collection: by position, in its hash table, or by binary search."""

from __future__ import annotations

import struct
from collections.abc import Callable, Sequence
from typing import Any

from ._collection_cursor import Area, Cursor, bytes_of, damaged
from ._collection_keys import Key, equal_keys, hash_of, is_same_key
from ._collection_values import MAX_ITEMS, ReadMessage, ValueReader
from ._fault import DECODE_FAILURES, Fault, decode_error

_VERSIONS = (1, 2)
_SLOT = struct.Struct("<II")
_CHUNK_MASK = 0xFF
_PROBE_BUDGET = 1024
_MISMATCH_COST = 8

MISSING: Any = object()


class Entries:
    """The entries of one collection. The bytes are checked as they are read, not up front.

    The constructor raises Fault, and the methods raise DecodeError.
    """

    def __init__(self, layout: Any, is_keyed: bool, read_message: ReadMessage) -> None:
        version = layout.get("version") if isinstance(layout, dict) else None
        if type(version) is not int:
            damaged("it has no format version")
        if version not in _VERSIONS:
            what = f"the collection has format version {version}, but this release reads 1 and 2"
            raise Fault(f"{what}: upgrade plasmid-store")
        self.layout: dict[str, Any] = layout
        self._arguments = (layout, is_keyed, read_message)
        self._area = Area(layout.get("entries"), MAX_ITEMS)
        self._reader = ValueReader(layout, read_message)
        self.count = self._area.count
        if is_keyed:
            self._index = bytes_of(layout.get("index"), "<i4")
            self._seed: Any = layout.get("seed")
            if not self._index or len(self._index) % _SLOT.size or type(self._seed) is not int:
                damaged("its hash table has the wrong size, or no seed")

    def __reduce__(self) -> tuple[object, ...]:
        return Entries, self._arguments

    def find(self, key: object) -> Cursor | None:
        """Returns a cursor at the value of a key, or None."""
        for candidate in equal_keys(key):
            try:
                cursor = self._probe(candidate)
            except DECODE_FAILURES as failure:
                raise decode_error(failure, key) from None
            if cursor is not None:
                return cursor
        return None

    def _probe(self, key: Key) -> Cursor | None:
        code = hash_of(key, self._seed)
        tag = code * 0x297A2D39 & 0xFFFFFFFF & ~_CHUNK_MASK | 0x100
        slots = len(self._index) // _SLOT.size
        slot = code >> 1
        budget = _PROBE_BUDGET
        while budget > 0:
            offset, word = _SLOT.unpack_from(self._index, slot % slots * _SLOT.size)
            if word == 0:
                break
            if word & ~_CHUNK_MASK == tag:
                cursor = self._area.item_at(word & _CHUNK_MASK, offset)
                if is_same_key(cursor.read_key(), key):
                    return cursor
                budget -= _MISMATCH_COST
            budget -= 1
            slot += 1
        return None

    def element_at(self, position: int) -> Cursor:
        """Returns a cursor at an element of a list."""
        try:
            return self._area.item(position)
        except Fault as fault:
            raise decode_error(fault, position) from None

    def key_at(self, position: int) -> tuple[Key, Cursor]:
        """Returns the key of an entry of a map or set, and a cursor at its value."""
        try:
            cursor = self._area.item(position)
            return cursor.read_key(), cursor
        except DECODE_FAILURES as failure:
            raise decode_error(failure) from None

    def search(self, is_beyond: Callable[[Key], bool]) -> int:
        """Binary search: returns the first position whose key satisfies `is_beyond`, or `count`."""
        low, high = 0, self.count
        while low < high:
            middle = (low + high) // 2
            if is_beyond(self.key_at(middle)[0]):
                high = middle
            else:
                low = middle + 1
        return low

    def read(self, key: object, cursor: Cursor, path: Sequence[object] = ()) -> tuple[Any, int]:
        """Decodes the part at `path` of an entry's value. `key` locates the entry in errors.

        Returns the part or MISSING, and the number of steps taken. An embedded message is decoded
        whole, so the caller takes the remaining steps.
        """
        taken = 0
        try:
            part, taken = self._reader.descend(cursor, path)
            return MISSING if part is None else self._reader.read(part), taken
        except DECODE_FAILURES as failure:
            raise decode_error(failure, key, *path[:taken]) from None
