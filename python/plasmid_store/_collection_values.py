"""Decodes the values of a collection, whole or along a path."""

from __future__ import annotations

import struct
from collections.abc import Callable, Sequence
from typing import Any

import numpy as np

from . import _instant
from ._collection_cursor import (
    ARRAY,
    DATE,
    FREQUENT_STRING,
    FROZEN_ARRAY,
    FROZEN_DATE,
    MESSAGE,
    NULL,
    OBJECT,
    RECORD,
    SHARED,
    SHARING,
    SHORT_ASCII,
    Area,
    Cursor,
    SharedObjects,
    damaged,
)
from ._fault import Fault

ReadMessage = Callable[[bytes, Sequence[np.ndarray], Sequence[object]], Any]
"""Decodes an embedded message, given its buffers and refs."""

MAX_ITEMS = 1 << 28
_MAX_DEPTH = 64
_MAX_STRINGS, _MAX_STRING_BYTES = 1 << 14, 256
_MAX_SHAPES, _MAX_SHAPE_BYTES = 1 << 12, 1 << 14
_CONTAINERS = (ARRAY, RECORD, OBJECT, FROZEN_ARRAY)
_HAS_CLASS, _MAX_TRAITS = 4, 5
_NO_AREA = [np.empty(0, "<u4"), np.empty(0, "u1"), []]


def position_of(index: object, length: int) -> int | None:
    """Resolves an index as a list does. Returns None if it is not an integer, or out of range."""
    if isinstance(index, (int, np.integer)) and -length <= int(index) < length:
        return int(index) % length
    return None


class ValueReader:
    """Reads values from cursors. Frequent strings and shapes are cached on first use."""

    def __init__(self, layout: dict[str, Any], read_message: ReadMessage) -> None:
        self._string_area = Area(layout.get("strings", _NO_AREA), _MAX_STRINGS)
        self._shape_area = Area(layout.get("shapes", _NO_AREA), _MAX_SHAPES)
        self._buffer_area = Area(layout.get("buffers", _NO_AREA), MAX_ITEMS)
        self._refs = layout.get("refs", [])
        if not isinstance(self._refs, list):
            damaged("its refs are not an array")
        self._read_message = read_message
        self._strings: dict[int, str] = {}
        self._shapes: dict[int, dict[str, int]] = {}

    def descend(self, cursor: Cursor, path: Sequence[object]) -> tuple[Cursor | None, int]:
        """Follows `path` through objects and arrays, from the last value of an entry.

        Returns a cursor at the value that it reached, or None if a step is missing, and the number
        of steps that it took.
        """
        at = cursor.at
        tag, start = cursor.skip()
        cursor.expect_end()
        if tag == SHARING:
            cursor.at = at = start
            cursor.skip()
            cursor.shared = SharedObjects(cursor.at, cursor.end)
        cursor.at = at
        for taken, step in enumerate(path):
            at = cursor.at
            tag, start = cursor.skip()
            if tag == SHARED:
                cursor = cursor.shared_object(cursor.data[start])
                at = cursor.at
                tag, start = cursor.skip()
            if tag not in _CONTAINERS:
                cursor.at = at
                return cursor, taken
            cursor = cursor.payload(start)
            if not self._seek(cursor, tag, step):
                return None, taken
        return cursor, len(path)

    def _seek(self, cursor: Cursor, tag: int, step: object) -> bool:
        """Moves from the start of a container to one of its values, if it has that value."""
        if tag in (ARRAY, FROZEN_ARRAY):
            count = cursor.read_varint()
            position = position_of(step, count)
        elif not isinstance(step, str):
            return False
        elif tag == RECORD:
            shape = self._shape(cursor.read_varint())
            count, position = len(shape), shape.get(step)
        else:
            _skip_kind(cursor)
            while cursor.at < cursor.end:
                if self._read_name(cursor) == step:
                    return True
                cursor.skip()
            return False
        if position is not None:
            cursor.seek(position, count)
        return position is not None

    def read(self, cursor: Cursor, depth: int = 0) -> Any:
        """Decodes the next value. `depth` counts the containers being decoded around it."""
        tag, start = cursor.skip()
        if FREQUENT_STRING <= tag < NULL:
            return self._string((tag - FREQUENT_STRING) << 8 | cursor.data[start])
        if tag == SHARED:
            return self._shared(cursor, cursor.data[start])
        if tag in (DATE, FROZEN_DATE):
            (ms,) = struct.unpack_from("<d", cursor.data, start)
            return _instant.value_of(int(ms) * 10**6 if ms == ms else None)
        if tag == MESSAGE:
            return self._message(cursor.payload(start))
        if tag not in _CONTAINERS:
            return cursor.scalar(tag, start)
        if depth >= _MAX_DEPTH:
            damaged(f"a value is nested deeper than {_MAX_DEPTH}")
        contents = cursor.payload(start)
        read = self._record if tag == RECORD else self._object if tag == OBJECT else self._array
        value = read(contents, depth + 1)
        contents.expect_end()
        return value

    def _shared(self, cursor: Cursor, number: int) -> Any:
        values = cursor.shared.values if cursor.shared else {}
        if number not in values:
            values[number] = self.read(cursor.shared_object(number), 1)
        return values[number]

    def _array(self, cursor: Cursor, depth: int) -> list[Any]:
        count = cursor.read_varint()
        cursor.seek(0, count)
        return [self._member(cursor, index, depth) for index in range(count)]

    def _record(self, cursor: Cursor, depth: int) -> dict[str, Any]:
        shape = self._shape(cursor.read_varint())
        cursor.seek(0, len(shape))
        return {name: self._member(cursor, name, depth) for name in shape}

    def _object(self, cursor: Cursor, depth: int) -> dict[str, Any]:
        _skip_kind(cursor)
        value = {}
        while cursor.at < cursor.end:
            name = self._read_name(cursor)
            value[name] = self._member(cursor, name, depth)
        return value

    def _member(self, cursor: Cursor, key: str | int, depth: int) -> Any:
        try:
            return self.read(cursor, depth)
        except Fault as fault:
            fault.add_key(key)
            raise

    def _read_name(self, cursor: Cursor) -> str:
        name = self.read(cursor, _MAX_DEPTH)
        return name if isinstance(name, str) else damaged("a property name is not a string")

    def _message(self, cursor: Cursor) -> Any:
        # The header's lowest bit asks for copies of the buffers. A memoryview needs none.
        buffers = [
            self._buffer_area.buffer(cursor.read_varint(), cursor.read_varint())
            for _ in range(cursor.read_varint() >> 1)
        ]
        return self._read_message(bytes(cursor.data[cursor.at : cursor.end]), buffers, self._refs)

    def _string(self, number: int) -> str:
        if number not in self._strings:
            strings = _read_strings(self._string_area.item(number), _MAX_STRING_BYTES)
            if len(strings) != 1:
                damaged(f"frequent string {number} is not one string")
            self._strings[number] = strings[0]
        return self._strings[number]

    def _shape(self, number: int) -> dict[str, int]:
        """Returns the position of each of a shape's names, in order."""
        if number not in self._shapes:
            cursor = self._shape_area.item(number)
            _skip_kind(cursor)
            names = _read_strings(cursor, _MAX_SHAPE_BYTES)
            shape = {name: position for position, name in enumerate(names)}
            if len(shape) != len(names):
                damaged(f"shape {number} repeats a name")
            self._shapes[number] = shape
        return self._shapes[number]


def _skip_kind(cursor: Cursor) -> None:
    """Moves to the names of a shape or object. As in a message, only a class makes a difference."""
    if cursor.at == cursor.end or cursor.data[cursor.at] >= SHORT_ASCII:
        return
    traits = cursor.read_varint()
    if not 0 < traits <= _MAX_TRAITS:
        damaged(f"an object has the unknown traits {traits}")
    if traits & _HAS_CLASS:
        raise Fault(f"an instance of the class {cursor.read_key()}: put a plain object instead")


def _read_strings(cursor: Cursor, max_bytes: int) -> list[str]:
    if cursor.end - cursor.at > max_bytes:
        damaged(f"a frequent string or shape has more than {max_bytes} bytes")
    strings = []
    while cursor.at < cursor.end:
        text = cursor.read_key()
        if not isinstance(text, str):
            damaged("a frequent string or shape contains a number")
        strings.append(text)
    return strings
