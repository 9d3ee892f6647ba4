"""Reads packed lists. See docs/internals/format.md."""

from __future__ import annotations

from typing import Any

import numpy as np

from . import _instant
from ._input import DTYPES, Input
from .types import MAX_SAFE_INTEGER


class ListReader(Input):
    """Reads the lists inside packed arrays, Maps and Sets."""

    def _packed(self) -> list[Any]:
        lead = self._data[self._at]
        if not (0xC7 <= lead <= 0xC9 or 0xD4 <= lead <= 0xD8):
            count = self._container_length(0x90, 0xDC)
            return self._floats(count) or [self._value() for _ in range(count)]
        self._at += 1
        size, code = self._header(lead)
        if code in _READERS and (code < 123 or self._tables is not None):
            return _READERS[code](self)
        kind = self._uint(1)
        items = np.frombuffer(self._take(size - 1), DTYPES[kind])
        if code == 5:
            return _numbers(items)
        if code == 7:
            scale = 10**9 if kind == 6 else 10**6
            dates = [None if at != at else int(at) * scale for at in items.tolist()]
            return [self._register(_instant.value_of(date)) for date in dates]
        if code == 9:
            none = np.iinfo(items.dtype).max
            return [None if n == none else self._object_at(n) for n in items.tolist()]
        self._fail(f"a newer version wrote this list (extension type {code})")

    def _lengths(self) -> list[int | None]:
        kind, count = self._uint(1), self._value()
        dtype = DTYPES[kind]
        lengths = np.frombuffer(self._take(count * dtype.itemsize), dtype)
        none = np.iinfo(dtype).max
        return [None if length == none else length for length in lengths.tolist()]

    def _packed_strings(self) -> list[str | None]:
        lengths, text = self._lengths(), self._string()
        texts: list[str | None] = []
        at = 0
        # Lengths are in UTF-16 code units. Without surrogate pairs, the string can be sliced
        # directly.
        if text.isascii() or max(text) <= "\uffff":
            for length in lengths:
                texts.append(None if length is None else text[at : at + length])
                at += length or 0
            return texts
        units = text.encode("utf-16-le", "surrogatepass")
        for length in lengths:
            part = units[at : at + 2 * (length or 0)]
            texts.append(None if length is None else part.decode("utf-16-le", "surrogatepass"))
            at += len(part)
        return texts

    def _packed_records(self) -> list[dict[str, Any]]:
        keys = [self._string() for _ in range(self._container_length(0x90, 0xDC))]
        records = [self._register(dict.fromkeys(keys)) for _ in range(self._rows(len(keys)))]
        for key in keys:
            for record, value in zip(records, self._column(len(records))):
                record[key] = value
        return records

    def _packed_tuples(self) -> list[list[Any]]:
        width = self._value()
        tuples = [self._register([]) for _ in range(self._rows(width))]
        for _ in range(width):
            for each, value in zip(tuples, self._column(len(tuples))):
                each.append(value)
        return tuples

    def _rows(self, width: int) -> int:
        """Reads the number of records or tuples that have `width` values each."""
        count = self._value()
        if width < 1 or count * width > len(self._data) - self._at:
            self._fail("corrupt message: the record count exceeds the data")
        return count

    def _column(self, count: int) -> list[Any]:
        column = self._packed()
        if len(column) != count:
            self._fail("corrupt message: a column's length differs from the record count")
        return column

    def _dictionary(self) -> list[str | None]:
        entries, indexes = self._packed(), self._packed()
        if indexes and min(indexes) < 0:
            self._fail("corrupt message: a negative index into a dictionary")
        return [entries[index] for index in indexes]

    def _split(self) -> list[Any]:
        count = self._value()
        if count < 0:
            self._fail("corrupt message: a negative count")
        packed_bits = np.frombuffer(self._take((count + 7) // 8), np.uint8)
        bits = np.unpackbits(packed_bits, count=count, bitorder="little").tolist()
        seconds = sum(bits)
        lists = iter(self._column(count - seconds)), iter(self._column(seconds))
        return [next(lists[bit]) for bit in bits]

    def _packed_arrays(self) -> list[list[Any] | None]:
        lengths = self._lengths()
        arrays = [None if length is None else self._register([]) for length in lengths]
        elements, at = self._packed(), 0
        for array, length in zip(arrays, lengths):
            if array is not None and length is not None:
                array.extend(elements[at : at + length])
                at += length
        if at != len(elements):
            self._fail("corrupt message: packed array lengths do not match their elements")
        return arrays


def _numbers(items: np.ndarray) -> list[Any]:
    """Converts packed numbers to a list. Whole floats become ints, as in an unpacked list."""
    values: list[Any] = items.tolist()
    if items.dtype.kind != "f":
        return values
    with np.errstate(invalid="ignore"):  # A signalling NaN is a value like any other.
        items = items.astype(np.float64, copy=False)
        whole = (items == np.rint(items)) & (np.abs(items) <= MAX_SAFE_INTEGER)
    whole &= (items != 0) | ~np.signbit(items)
    if not whole.any():
        return values
    if whole.all():
        return items.astype(np.int64).tolist()
    return [int(value) if is_whole else value for value, is_whole in zip(values, whole.tolist())]


_READERS: dict[int, Any] = {
    6: ListReader._packed_strings,
    8: ListReader._packed_records,
    12: ListReader._packed_arrays,
    123: ListReader._dictionary,
    124: ListReader._packed_tuples,
    125: ListReader._split,
}
"""Readers of the lists that are more than one typed array, by extension type."""
