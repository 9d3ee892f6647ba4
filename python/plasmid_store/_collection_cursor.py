"""Bounds-checked access to the bytes of a collection. See docs/internals/format.md."""

from __future__ import annotations

import math
import re
import struct
from typing import Any, NoReturn

import numpy as np

from ._collection_keys import Key, Scalar
from ._fault import Fault
from .types import MAX_SAFE_INTEGER, BigInt, undefined

SHORT_ASCII, FREQUENT_STRING = 0x40, 0x80
NULL, UNDEFINED, FALSE, TRUE, INT16, INT32, FLOAT64, BIGINT64, DATE = range(0xC0, 0xC9)
DELETED, FROZEN_DATE, SHARED = range(0xC9, 0xCC)
ASCII, UTF8, UTF16, BIGINT, ARRAY, RECORD, OBJECT, MESSAGE = range(0xE0, 0xE8)
FROZEN_ARRAY, SHARING = 0xE8, 0xE9
ARRAY_KEY = 0xF0

_PAYLOAD_SIZES = (*[0] * 64, *range(64), *[1] * 64, 0, 0, 0, 0, 2, 4, 8, 8, 8, 0, 8, 1)
"""The number of bytes that follow each tag up to SHARED. Higher tags are followed by a size."""

_CONSTANTS = {NULL: None, UNDEFINED: undefined, FALSE: False, TRUE: True}
_HEX_INTEGER = re.compile(rb"-?[0-9a-f]+")
_MAX_CHUNKS = 256
_STRIDE = 16
"""An offset table locates every 16th element."""


def damaged(what: str) -> NoReturn:
    raise Fault(f"the collection is damaged: {what}; build it again")


def bytes_of(array: object, dtype: str) -> memoryview:
    """Returns a read-only view of the bytes of one of a layout's typed arrays."""
    if not isinstance(array, np.ndarray) or array.dtype != dtype or array.ndim != 1:
        damaged("a table is missing or has the wrong type")
    return array.view(np.uint8).data.toreadonly()


class Area:
    """A numbered sequence of items, spread over chunks."""

    def __init__(self, parts: Any, max_count: int) -> None:
        if not isinstance(parts, list) or len(parts) != 3 or not isinstance(parts[2], list):
            damaged("an area is missing or has the wrong type")
        self._offsets = bytes_of(parts[0], "<u4")
        self._chunk_numbers = bytes_of(parts[1], "u1")
        self.count = len(self._chunk_numbers)
        if len(parts[0]) != self.count or self.count > max_count or len(parts[2]) > _MAX_CHUNKS:
            damaged("an area has the wrong size")
        self._chunks = [bytes_of(chunk, "u1") for chunk in parts[2]]

    def item(self, number: int) -> Cursor:
        """Returns the contents of an item."""
        return self.item_at(*self._locate(number))

    def item_at(self, chunk: int, offset: int) -> Cursor:
        data = self._chunk(chunk)
        cursor = Cursor(data, offset, len(data))
        cursor.end = cursor.read_end()
        return cursor

    def buffer(self, number: int, size: int) -> np.ndarray:
        """Returns an item that is raw bytes, in place."""
        chunk, offset = self._locate(number)
        data = self._chunk(chunk)
        if offset + size > len(data):
            damaged(f"it has no buffer {number} of {size} bytes")
        return np.asarray(data[offset : offset + size])

    def _locate(self, number: int) -> tuple[int, int]:
        if number >= self.count:
            damaged(f"it has no string, shape or buffer {number}")
        return self._chunk_numbers[number], struct.unpack_from("<I", self._offsets, 4 * number)[0]

    def _chunk(self, number: int) -> memoryview:
        if number >= len(self._chunks):
            damaged(f"it has no chunk {number}")
        return self._chunks[number]


class SharedObjects:
    """The objects that an entry's value repeats, and those of them that one read has decoded."""

    def __init__(self, start: int, end: int) -> None:
        self.start = start
        self.end = end
        self.values: dict[int, Any] = {}


class Cursor:
    """A position within an item or container. It never reads beyond `end`.

    Every read of a collection creates its own, so threads and signal handlers share no position.
    """

    __slots__ = ("data", "at", "end", "shared")

    def __init__(
        self, data: memoryview, at: int, end: int, shared: SharedObjects | None = None
    ) -> None:
        self.data = data
        self.at = at
        self.end = end
        self.shared = shared

    def read_varint(self) -> int:
        """Reads an unsigned LEB128 integer of at most five bytes."""
        value = shift = 0
        while self.at < self.end and shift < 35:
            byte = self.data[self.at]
            self.at += 1
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
            shift += 7
        damaged("an integer is truncated")

    def read_end(self) -> int:
        """Reads the size of a payload, and returns the position where the payload ends."""
        size = self.read_varint()
        if size > self.end - self.at:
            damaged(f"{size} bytes extend beyond their entry or container")
        return self.at + size

    def skip(self) -> tuple[int, int]:
        """Moves past the next value. Returns its tag, and the position where its payload starts."""
        if self.at >= self.end:
            damaged("a value is missing")
        tag = self.data[self.at]
        self.at += 1
        end = self.at + _PAYLOAD_SIZES[tag] if tag <= SHARED else self.read_end()
        if end > self.end:
            damaged("a value is truncated")
        start, self.at = self.at, end
        return tag, start

    def payload(self, start: int) -> Cursor:
        """Returns the contents of the container that `skip` has just passed."""
        return Cursor(self.data, start, self.at, self.shared)

    def shared_object(self, number: int) -> Cursor:
        """Returns a cursor at a repeated object. Such objects can't refer to each other."""
        if self.shared is None:
            damaged("a value refers to a shared object, but has none")
        cursor = Cursor(self.data, self.shared.start, self.shared.end)
        for _ in range(number):
            cursor.skip()
        return cursor

    def seek(self, position: int, count: int) -> None:
        """Moves from the offset table of `count` elements to the element at `position`."""
        table = self.at
        self.at += 4 * (max(count - 1, 0) // _STRIDE)
        if count > self.end - self.at:
            damaged(f"a container of {count} elements has fewer bytes")
        strides, rest = divmod(position, _STRIDE)
        if strides:
            self.at += struct.unpack_from("<I", self.data, table + 4 * (strides - 1))[0]
        for _ in range(rest):
            self.skip()

    def expect_end(self) -> None:
        if self.at != self.end:
            damaged("the contents of an entry or container don't match its size")

    def scalar(self, tag: int, start: int) -> Any:
        """Decodes the value that `skip` has just passed, except a frequent string or a Date."""
        if tag < SHORT_ASCII:
            return tag
        data = self.data[start : self.at]
        if tag < FREQUENT_STRING or tag == ASCII:
            return str(data, "ascii")
        if tag in (INT16, INT32):
            return int.from_bytes(data, "little", signed=True)
        if tag == FLOAT64:
            return _number(struct.unpack("<d", data)[0])
        if tag in _CONSTANTS:
            return _CONSTANTS[tag]
        if tag == UTF8:
            return str(data, "utf-8")
        if tag == UTF16:
            return str(data, "utf-16-le", "surrogatepass")
        if tag == BIGINT64:
            return BigInt.from_bytes(data, "little", signed=True)
        if tag == BIGINT and _HEX_INTEGER.fullmatch(data):
            return BigInt(bytes(data), 16)
        damaged(f"an invalid value with tag {tag:#x}")

    def read_key(self) -> Key:
        tag, start = self.skip()
        if tag != ARRAY_KEY:
            return self._scalar_key(tag, start)
        contents, elements = self.payload(start), []
        while contents.at < contents.end:
            elements.append(contents._scalar_key(*contents.skip()))
        return tuple(elements)

    def _scalar_key(self, tag: int, start: int) -> Scalar:
        key = self.scalar(tag, start)
        if type(key) not in (str, int, float, BigInt):
            damaged("a key is not a string, number or BigInt")
        return key


def _number(value: float) -> int | float:
    """Converts a whole number to an int, as it would arrive in a message. -0 stays a float."""
    is_whole = value.is_integer() and abs(value) <= MAX_SAFE_INTEGER
    return int(value) if is_whole and (value or math.copysign(1, value) > 0) else value
