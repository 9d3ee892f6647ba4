"""Finds the entries of a collection: by position, by key, or by binary search."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any

from ._collection_cursor import Cursor, damaged
from ._collection_keys import Key, equal_keys, hash_of
from ._collection_table import Layer, Table, check_version, is_tombstone
from ._collection_values import ReadMessage
from ._fault import DECODE_FAILURES, Fault, decode_error
from ._ref import ObjectRef

_MAX_TABLES = 64

MISSING: Any = object()

Place = tuple[Table, Cursor]
"""Where a value is: its table, and a cursor at it."""


class Entries:
    """The entries of one collection: a base, and any layers of changes.

    The constructor raises Fault, and the methods raise DecodeError.
    """

    def __init__(self, layout: Any, is_keyed: bool, read_message: ReadMessage) -> None:
        check_version(layout)
        parts = layout.get("parts", [layout])
        if not isinstance(parts, list) or not 0 < len(parts) <= (_MAX_TABLES if is_keyed else 1):
            damaged("it has the wrong number of parts")
        if any(isinstance(part, ObjectRef) for part in parts):
            damaged("a part is missing from its object's envelope")
        self.layout: dict[str, Any] = layout
        self._arguments = (layout, is_keyed, read_message)
        self._base = Table(parts[0], is_keyed, read_message)
        self.is_sorted = parts[0].get("sorted") is True
        self.count = self._base.count
        self._layers: list[Layer] = []
        """The latest comes first."""
        for part in parts[1:]:
            self._layers.insert(0, Layer(part, read_message, self.count))
            self.count = self._layers[0].count

    def __reduce__(self) -> tuple[object, ...]:
        return Entries, self._arguments

    def find(self, key: object) -> Place | None:
        """Returns the place of a key's value, or None."""
        for candidate in equal_keys(key):
            try:
                place = self._probe(candidate)
            except DECODE_FAILURES as failure:
                raise decode_error(failure, key) from None
            if place is not None:
                return place
        return None

    def _probe(self, key: Key) -> Place | None:
        base = self._base
        code = hash_of(key, base.seed)
        for layer in self._layers:
            cursor = layer.probe(key, code if layer.seed == base.seed else hash_of(key, layer.seed))
            if cursor is not None:
                return None if is_tombstone(cursor) else (layer, cursor)
        cursor = base.probe(key, code)
        return None if cursor is None else (base, cursor)

    def _open(self, position: int) -> Place:
        for layer in self._layers:
            is_own, position = layer.locate(position)
            if is_own:
                return layer, layer.items.item(position)
        return self._base, self._base.items.item(position)

    def element_at(self, position: int) -> Place:
        """Returns the place of an element of a list."""
        try:
            return self._open(position)
        except Fault as fault:
            raise decode_error(fault, position) from None

    def key_at(self, position: int) -> tuple[Key, Place]:
        """Returns the key of an entry of a map or set, and the place of its value."""
        try:
            place = self._open(position)
            return place[1].read_key(), place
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

    def read(self, key: object, place: Place, path: Sequence[object] = ()) -> tuple[Any, int]:
        """Decodes the part at `path` of an entry's value. `key` locates the entry in errors.

        Returns the part or MISSING, and the number of steps taken. An embedded message is decoded
        whole, so the caller takes the remaining steps.
        """
        table, cursor = place
        taken = 0
        try:
            part, taken = table.reader.descend(cursor, path)
            return MISSING if part is None else table.reader.read(part), taken
        except DECODE_FAILURES as failure:
            raise decode_error(failure, key, *path[:taken]) from None
