"""The parts of a decoder that all types of a message use. See docs/internals/format.md."""

from __future__ import annotations

from abc import ABC, abstractmethod
from typing import Any, NoReturn

import numpy as np

from ._fault import Fault
from ._tables import Tables

DTYPES = tuple(
    np.dtype(code) for code in "i1 u1 u1 <i2 <u2 <i4 <u4 <f2 <f4 <f8 <i8 <u8 u1 u1".split()
)
"""numpy element types, indexed by the format's code for a typed array class."""

PLAIN_FLOAT = np.dtype([("lead", "u1"), ("value", ">f8")])
"""A MessagePack float 64."""
MIN_BULK_FLOATS = 16
"""Fewer floats are read faster one by one than by numpy."""


class Input(ABC):
    """A position in a message, and the tables of what came before it."""

    def __init__(self, data: bytes) -> None:
        self._data = data
        self._at = 0
        self._objects: list[Any] = []
        self._is_graph = False
        self._tables: Tables | None = None  # only format 2 has them

    @abstractmethod
    def _value(self) -> Any:
        """Reads any value."""

    def _fail(self, what: str) -> NoReturn:
        raise Fault(what)

    def _take(self, size: int) -> bytes:
        end = self._at + size
        if end > len(self._data):
            self._fail("corrupt message: it is truncated")
        part = self._data[self._at : end]
        self._at = end
        return part

    def _uint(self, size: int) -> int:
        if size == 1 and self._at < len(self._data):
            self._at += 1
            return self._data[self._at - 1]
        return int.from_bytes(self._take(size), "big")

    def _floats(self, count: int) -> list[float] | None:
        """Reads the elements of an array at once, if there are many and all are doubles."""
        size = PLAIN_FLOAT.itemsize
        if count < MIN_BULK_FLOATS or self._data[self._at] != 0xCB:
            return None
        if self._data[self._at : self._at + count * size : size].count(0xCB) != count:
            return None
        return np.frombuffer(self._take(count * size), PLAIN_FLOAT)["value"].tolist()

    def _register(self, value: Any) -> Any:
        """Registers an object as the target of later back references."""
        if self._is_graph:
            self._objects.append(value)
        return value

    def _object_at(self, number: int) -> Any:
        if number >= len(self._objects) or self._objects[number] is None:
            self._fail(f"corrupt message: back reference to unknown object {number}")
        return self._objects[number]

    def _numbered(self, text: str) -> str:
        """Registers a string as the target of later references."""
        if self._tables is not None:
            self._tables.strings.append(text)
        return text

    def _key(self) -> Any:
        """Reads a value at a position where a string gets no number."""
        lead = self._data[self._at]
        if 0xA0 <= lead < 0xC0:
            begin = self._at + 1
            self._at = begin + (lead & 31)
            return self._data[begin : self._at].decode()
        if self._tables is None:
            return self._value()
        count = len(self._tables.strings)
        value = self._value()
        del self._tables.strings[count:]
        return value

    def _string(self) -> str:
        """Reads a string that gets no number."""
        value = self._key()
        return value if isinstance(value, str) else self._fail("corrupt message: expected a string")

    def _container_length(self, fix: int, lead16: int) -> int:
        """Reads an array or map header and returns its item count.

        `fix` is 0x90 for an array and 0x80 for a map. The container gets no back-reference index.
        """
        lead = self._uint(1)
        if fix <= lead < fix + 16:
            return lead - fix
        if lead not in (lead16, lead16 + 1):
            self._fail("corrupt message: unexpected container type")
        return self._uint(4 if lead & 1 else 2)

    def _header(self, lead: int) -> tuple[int, int]:
        """Reads an extension's size and type."""
        size = 1 << lead - 0xD4 if lead >= 0xD4 else self._uint(1 << lead - 0xC7)
        return size, self._uint(1)
