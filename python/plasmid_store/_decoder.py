"""Decodes a message. See docs/format.md."""

from __future__ import annotations

import functools
import struct
from collections.abc import Sequence
from typing import Any, NoReturn

import numpy as np

from . import _arrow, _instant
from ._arrow_read import table_of_batches, table_of_stream
from ._collections import CLASSES, open_collection
from ._fault import DECODE_FAILURES, Fault, decode_error
from .types import MAX_SAFE_INTEGER, BigInt, Map, undefined

_DTYPES = tuple(
    np.dtype(code) for code in "i1 u1 u1 <i2 <u2 <i4 <u4 <f2 <f4 <f8 <i8 <u8 u1 u1".split()
)
"""numpy element types, indexed by the format's code for a typed array class."""

_DATA_VIEW = 12
_TENSOR_DTYPES = frozenset(
    "bool int8 uint8 int16 uint16 int32 uint32 int64 uint64 float16 float32 float64".split()
)

_UNSUPPORTED = {
    10: "a symbol",
    40: "a class",
    42: "an Error",
    43: "a RegExp",
    44: "a boxed primitive",
    48: "a URL",
    49: "a URLSearchParams",
    50: "a Headers",
    52: "a Blob",
    54: "an instance of a class",
    55: "a DOMException",
    80: "a function",
    81: "code",
    82: "code",
    83: "a built-in",
}
"""JavaScript values that have no Python equivalent, by extension type."""


class _Buffer:
    """An ArrayBuffer, whose bytes several views may share."""

    def __init__(self, data: np.ndarray) -> None:
        self.data = data

    @property
    def value(self) -> memoryview:
        return self.data.data


class _Name(tuple):  # type: ignore[type-arg]
    """The name of a class, and its module."""


class Decoder:
    """Decodes one message, given the buffers and refs that were stored with it."""

    def __init__(
        self, data: bytes, buffers: Sequence[np.ndarray] = (), refs: Sequence[object] = ()
    ) -> None:
        self._data = data
        self._at = 0
        self._buffers = buffers
        self._refs = refs
        self._objects: list[Any] = []
        self._is_graph = False

    def decode(self) -> Any:
        """Returns the value. Raises DecodeError with the path of an unsupported value."""
        try:
            return self._message()
        except DECODE_FAILURES as failure:
            raise decode_error(failure) from None

    def _message(self) -> Any:
        data = self._data
        if len(data) > 5 and data[0] in (0xC7, 0xC8, 0xC9):
            size, code = self._header(self._uint(1))
            self._is_graph = code == 127
            if not self._is_graph:
                self._at = 0
            elif size != len(data) - self._at or self._uint(1) != 1:
                self._fail("a newer version wrote this graph")
        value = self._value()
        if self._at != len(data):
            self._fail("bytes follow the value")
        return value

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

    def _register(self, value: Any) -> Any:
        """Registers an object as the target of later back references."""
        if self._is_graph:
            self._objects.append(value)
        return value

    # ---- plain data ---------------------------------------------------------------------------

    def _value(self) -> Any:
        lead = self._data[self._at]
        self._at += 1
        if lead < 0x80:
            return lead
        if lead < 0x90:
            return self._map(lead & 15)
        if lead < 0xA0:
            return self._array(lead & 15)
        if lead < 0xC0:
            begin = self._at
            self._at = begin + (lead & 31)  # if this passes the end, `_message` fails later
            return self._data[begin : self._at].decode()
        if lead >= 0xE0:
            return lead - 256
        if lead == 0xCB:
            return struct.unpack(">d", self._take(8))[0]
        return self._long(lead)

    def _long(self, lead: int) -> Any:
        if lead in (0xC0, 0xC2, 0xC3):
            return None if lead == 0xC0 else lead == 0xC3
        if 0xC4 <= lead <= 0xC6:
            return self._own_view(1, self._take(self._uint(1 << lead - 0xC4)))
        if lead == 0xCA:
            return struct.unpack(">f", self._take(4))[0]
        if 0xCC <= lead <= 0xD3:
            value = int.from_bytes(self._take(1 << (lead & 3)), "big", signed=lead >= 0xD0)
            return value if abs(value) <= MAX_SAFE_INTEGER else BigInt(value)
        if 0xD9 <= lead <= 0xDB:
            return self._take(self._uint(1 << lead - 0xD9)).decode()
        if 0xDC <= lead <= 0xDF:
            count = self._uint(4 if lead & 1 else 2)
            return self._array(count) if lead < 0xDE else self._map(count)
        if lead == 0xC1:
            self._fail("corrupt message: MessagePack has no byte c1")
        return self._extension(lead)

    def _array(self, count: int) -> list[Any]:
        array: list[Any] = self._register([])
        try:
            for _ in range(count):
                array.append(self._value())
        except Fault as fault:
            fault.add_key(len(array))
            raise
        return array

    def _map(self, count: int) -> dict[Any, Any]:
        value: dict[Any, Any] = self._register({})
        key: Any = ""
        try:
            for _ in range(count):
                key = self._value()
                if type(key) is not str:
                    return self._foreign_map(value, key, count)
                value[key] = self._value()
        except Fault as fault:
            fault.add_key(key)
            raise
        return value

    def _foreign_map(self, partial: dict[Any, Any], key: Any, count: int) -> dict[Any, Any]:
        """Reads the rest of a map with non-string keys, which only third-party encoders write."""
        if self._is_graph:
            self._fail("corrupt message: a key is not a string")
        entries = [*partial.items(), (key, self._value())]
        entries += [(self._value(), self._value()) for _ in range(count - len(entries))]
        return self._filled(Map(), entries)

    def _string(self) -> str:
        value = self._value()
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

    # ---- extensions ---------------------------------------------------------------------------

    def _header(self, lead: int) -> tuple[int, int]:
        """Reads an extension's size and type."""
        size = 1 << lead - 0xD4 if lead >= 0xD4 else self._uint(1 << lead - 0xC7)
        return size, self._uint(1)

    def _extension(self, lead: int) -> Any:
        size, code = self._header(lead)
        end = self._at + size
        if end > len(self._data):
            self._fail("corrupt message: it is truncated")
        reader = _READERS.get(code)
        if reader is None:
            self._refuse(code)
        value = reader(self, size)
        if self._at != end:
            self._fail(f"corrupt message: an extension of type {code} has the wrong length")
        return value

    def _refuse(self, code: int) -> NoReturn:
        if code not in _UNSUPPORTED:
            self._fail(f"a newer version wrote this value (extension type {code})")
        self._fail(f"{_UNSUPPORTED[code]} has no counterpart in Python: put plain data instead")

    def _constant(self, _: int) -> Any:
        if self._uint(1) > 1:
            self._fail("a newer version wrote this constant")
        return undefined  # constant 0 is undefined; 1 is an array hole, which reads the same

    def _bigint(self, size: int) -> BigInt:
        return BigInt(int.from_bytes(self._take(size), "big", signed=True))

    def _utf16_string(self, size: int) -> str:
        return self._take(size).decode("utf-16-le", "surrogatepass")

    def _back_reference(self, size: int) -> Any:
        known = self._object_at(self._uint(size))
        if isinstance(known, _Name):
            self._refuse(40)
        return known.value if isinstance(known, _Buffer) else known

    def _object_at(self, number: int) -> Any:
        if number >= len(self._objects) or self._objects[number] is None:
            self._fail(f"corrupt message: back reference to unknown object {number}")
        return self._objects[number]

    def _reference(self, size: int) -> Any:
        return self._refs[self._uint(size)]

    def _extras(self, _: int) -> Any:
        """Reads an object with extra JavaScript state.

        Flags such as "frozen" are ignored. Any other state is an error.
        """
        count = self._container_length(0x90, 0xDC)
        value = self._value()
        if self._data[self._at] != 0xC0:
            self._fail("an instance of a class has no counterpart in Python: put a plain object")
        if count != 4:
            self._fail("an object with hidden, symbol or array properties: put a plain object")
        for _ in range(3):
            self._value()
        return value

    def _instance(self, _: int) -> NoReturn:
        self._register(None)
        self._container_length(0x80, 0xDE)
        self._value()
        self._fail(f"an instance of the class {self._name()[0]}: put a plain object instead")

    def _name(self) -> _Name:
        size, code = self._header(self._uint(1))
        if code == 3:
            return self._object_at(self._uint(size))
        if code != 40:
            self._refuse(code)
        end, index = self._at + size, len(self._objects)
        self._register(None)
        name = _Name((self._string(), self._string() if self._at < end else None))
        if self._is_graph:
            self._objects[index] = name
        return name

    def _mapping(self, _: int) -> Map:
        value = self._register(Map())
        count = self._container_length(0x80, 0xDE)
        return self._filled(value, [(self._value(), self._value()) for _ in range(count)])

    def _filled(self, value: Map, entries: list[tuple[Any, Any]]) -> Map:
        try:
            try:
                value.update(entries)
            except TypeError:
                value.update([(_hashable(key), each) for key, each in entries])
        except TypeError:
            self._fail("a Map whose keys are objects or typed arrays has no counterpart in Python")
        if len(value) != len(entries):
            self._fail("keys of this Map are equal in Python, such as 1 and true")
        return value

    def _set(self, _: int) -> set[Any]:
        value = self._register(set())
        return self._filled_set(
            value, [self._value() for _ in range(self._container_length(0x90, 0xDC))]
        )

    def _filled_set(self, value: set[Any], members: list[Any]) -> set[Any]:
        try:
            try:
                value.update(members)
            except TypeError:
                value.update([_hashable(member) for member in members])
        except TypeError:
            self._fail(
                "a Set of objects or typed arrays has no counterpart in Python: put an array"
            )
        if len(value) != len(members):
            self._fail("members of this Set are equal in Python, such as 1 and true")
        return value

    def _null_object(self, _: int) -> dict[Any, Any]:
        return self._map(self._container_length(0x80, 0xDE))

    def _sparse(self, _: int) -> NoReturn:
        self._fail("a sparse array has no counterpart in Python: put a Map")

    # ---- dates --------------------------------------------------------------------------------

    def _invalid_date(self, _: int) -> np.datetime64:
        return self._register(_instant.value_of(None))

    def _timestamp(self, size: int) -> Any:
        if size == 12:
            nanos, seconds = struct.unpack(">Iq", self._take(12))
        elif size in (4, 8):
            nanos, seconds = divmod(self._uint(size), 1 << 34)
        else:
            self._fail("corrupt message: a timestamp has 4, 8 or 12 bytes")
        return self._register(_instant.value_of(seconds * 10**9 + nanos))

    def _temporal(self, _: int) -> Any:
        self._container_length(0x90, 0xDC)
        if self._string() != "Instant":
            self._fail("a Temporal value has no counterpart in Python: put an Instant or a string")
        return self._register(_instant.value_of(_instant.parse(self._string())))

    # ---- arrays and buffers -------------------------------------------------------------------

    def _own_view(self, kind: int, data: bytes) -> Any:
        """Returns a view of all of `data`, and registers it and its buffer for back references."""
        buffer = _Buffer(np.frombuffer(data, np.uint8))
        value = self._register(_view(buffer, kind, 0, len(data) // _DTYPES[kind].itemsize))
        self._register(buffer)
        return value

    def _inline_view(self, size: int) -> Any:
        return self._own_view(self._uint(1), self._take(size - 1))

    def _buffer(self, size: int) -> _Buffer:
        return self._register(_Buffer(np.frombuffer(self._take(size), np.uint8)))

    def _out_of_band_buffer(self, size: int) -> _Buffer:
        return self._register(_Buffer(self._buffers[self._uint(size)]))

    def _resizable(self, size: int) -> _Buffer:
        begin = self._at
        self._value()
        return self._buffer(size - (self._at - begin))

    def _any_buffer(self) -> _Buffer:
        """Reads a view's buffer, which is either inline or a back reference."""
        size, code = self._header(self._uint(1))
        buffer = self._object_at(self._uint(size)) if code == 3 else _BUFFERS[code](self, size)
        return buffer if isinstance(buffer, _Buffer) else self._fail("corrupt message")

    def _buffer_view(self, tracks_length: bool) -> Any:
        """Reads a typed array and its buffer. The array gets the lower back-reference index."""
        index = len(self._objects)
        self._register(None)
        kind, offset = self._uint(1), self._value()
        length = None if tracks_length else self._value()
        value = _view(self._any_buffer(), kind, offset, length)
        if self._is_graph:
            self._objects[index] = value
        return value

    def _reduced(self, _: int) -> Any:
        """Reads an object that Bun rebuilds by calling a named class or function.

        Only Tensors, Arrow tables and collections are supported; the others need JavaScript code.
        """
        index = len(self._objects)
        self._register(None)
        self._container_length(0x90, 0xDC)
        name = self._name()
        build = _BUILDERS.get(name)
        if build is None:
            self._fail(f"an instance of the class {name[0]}: put a plain object instead")
        value = build(*self._value())
        if self._is_graph:
            self._objects[index] = value
        return value

    # ---- packed lists -------------------------------------------------------------------------

    def _packed_array(self, _: int) -> list[Any]:
        value: list[Any] = self._register([])
        value.extend(self._packed())
        return value

    def _packed_map(self, _: int) -> Map:
        value = self._register(Map())
        keys = self._packed()
        return self._filled(value, list(zip(keys, self._packed())))

    def _packed_set(self, _: int) -> set[Any]:
        value = self._register(set())
        return self._filled_set(value, self._packed())

    def _packed(self) -> list[Any]:
        lead = self._data[self._at]
        if not (0xC7 <= lead <= 0xC9 or 0xD4 <= lead <= 0xD8):
            return [self._value() for _ in range(self._container_length(0x90, 0xDC))]
        self._at += 1
        size, code = self._header(lead)
        if code == 6:
            return self._packed_strings()
        if code == 8:
            return self._packed_records()
        if code == 12:
            return self._packed_arrays()
        kind = self._uint(1)
        items = np.frombuffer(self._take(size - 1), _DTYPES[kind])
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
        dtype = _DTYPES[kind]
        lengths = np.frombuffer(self._take(count * dtype.itemsize), dtype)
        none = np.iinfo(dtype).max
        return [None if length == none else length for length in lengths.tolist()]

    def _packed_strings(self) -> list[str | None]:
        lengths, text = self._lengths(), self._string()
        texts: list[str | None] = []
        at = 0
        # Lengths are in UTF-16 code units. Without surrogate pairs, the string can be sliced
        # directly.
        if not text or max(text) <= "\uffff":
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
        count = self._value()
        if count * len(keys) > len(self._data) - self._at:
            self._fail("corrupt message: the record count exceeds the data")
        records = [self._register(dict.fromkeys(keys)) for _ in range(count)]
        for key in keys:
            column = self._packed()
            if len(column) != count:
                self._fail("corrupt message: a column's length differs from the record count")
            for record, value in zip(records, column):
                record[key] = value
        return records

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


def _read_embedded(data: bytes, buffers: Sequence[np.ndarray], refs: Sequence[object]) -> Any:
    """Decodes a message inside a collection, which completes the path of any Fault."""
    return Decoder(data, buffers, refs)._message()


def _tensor(data: np.ndarray, shape: list[int], strides: list[int], dtype: str) -> np.ndarray:
    if dtype not in _TENSOR_DTYPES or np.dtype(dtype).itemsize != data.itemsize:
        raise Fault(f"corrupt message: a Tensor of {dtype!r}")
    elements = data.view(dtype)
    steps = [stride * data.itemsize for stride in strides]
    return np.ndarray(shape, elements.dtype, elements, strides=steps)


def _hashable(value: Any) -> Any:
    """Converts a list, set or byte array to a tuple, frozenset or bytes, for use as a key."""
    if type(value) is list:
        return tuple(map(_hashable, value))
    if type(value) is set:
        return frozenset(value)
    if type(value) is np.ndarray and value.dtype == np.uint8 and value.ndim == 1:
        return value.tobytes()
    return value


def _numbers(items: np.ndarray) -> list[Any]:
    """Converts packed numbers to a list. Whole floats become ints, as in an unpacked list."""
    values: list[Any] = items.tolist()
    if items.dtype.kind != "f":
        return values
    whole = (items == np.rint(items)) & (np.abs(items) <= MAX_SAFE_INTEGER)
    whole &= (items != 0) | ~np.signbit(items)
    if not whole.any():
        return values
    return [int(value) if is_whole else value for value, is_whole in zip(values, whole.tolist())]


def _view(buffer: _Buffer, kind: int, offset: int, length: int | None) -> Any:
    """Returns an array over part of a buffer, or a memoryview for a DataView."""
    dtype = _DTYPES[kind]
    end = buffer.data.size if length is None else offset + length * dtype.itemsize
    if length is None:
        end -= (end - offset) % dtype.itemsize
    if not 0 <= offset <= end <= buffer.data.size:
        raise Fault("corrupt message: a view is outside of its buffer")
    part = buffer.data[offset:end]
    return part.data if kind == _DATA_VIEW else part.view(dtype)


def _buffer_value(read: Any) -> Any:
    return lambda decoder, size: read(decoder, size).value


_BUILDERS: dict[tuple[str, str], Any] = {
    ("Tensor", "plasmid-store/tensor"): _tensor,
    ("tableOf", _arrow.MODULE): table_of_batches,
    ("tableOfStream", _arrow.MODULE): table_of_stream,
    **{
        name: functools.partial(open_collection, kind, _read_embedded)
        for name, kind in CLASSES.items()
    },
}
"""Builders of reduced objects, by name and module."""

_BUFFERS = {17: Decoder._buffer, 18: Decoder._out_of_band_buffer, 45: Decoder._resizable}

_READERS: dict[int, Any] = {
    0: Decoder._constant,
    1: Decoder._bigint,
    2: Decoder._utf16_string,
    3: Decoder._back_reference,
    4: Decoder._reference,
    11: Decoder._extras,
    16: Decoder._invalid_date,
    **{code: _buffer_value(read) for code, read in _BUFFERS.items()},
    19: lambda decoder, _: decoder._buffer_view(tracks_length=False),
    20: Decoder._inline_view,
    21: Decoder._mapping,
    22: Decoder._set,
    23: Decoder._null_object,
    24: Decoder._sparse,
    25: Decoder._packed_array,
    26: Decoder._packed_map,
    27: Decoder._packed_set,
    41: Decoder._instance,
    46: lambda decoder, _: decoder._buffer_view(tracks_length=True),
    51: Decoder._temporal,
    53: Decoder._reduced,
    255: Decoder._timestamp,
}
"""Payload readers, by extension type."""
