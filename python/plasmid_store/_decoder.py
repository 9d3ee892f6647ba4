"""Decodes a message. See docs/internals/format.md."""

from __future__ import annotations

import functools
import struct
from collections.abc import Sequence
from typing import Any, NoReturn

import numpy as np

from . import _arrow, _instant
from ._arrow_read import table_of_batches, table_of_stream
from ._collections import CLASSES, open_collection
from ._envelope import has_envelope, open_envelope
from ._fault import DECODE_FAILURES, Fault, decode_error
from ._input import DTYPES, MIN_BULK_FLOATS
from ._lists import ListReader
from ._tables import Tables
from .types import MAX_SAFE_INTEGER, BigInt, Map, RawJSON, undefined

_DATA_VIEW = 12
_ACCESSORS = b"\xb1plasmid.accessors"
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
    57: "a QuotaExceededError",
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


class Decoder(ListReader):
    """Decodes one message, given the buffers and refs that were stored with it."""

    def __init__(
        self, data: bytes, buffers: Sequence[np.ndarray] = (), refs: Sequence[object] = ()
    ) -> None:
        super().__init__(data)
        self._buffers = buffers
        self._refs = refs

    def decode(self) -> Any:
        """Returns the value. Raises DecodeError with the path of an unsupported value."""
        try:
            return self._message()
        except DECODE_FAILURES as failure:
            raise decode_error(failure) from None

    def _message(self) -> Any:
        data = self._data
        if has_envelope(data):
            data = self._data = open_envelope(data)[1]
        if len(data) > 3 and data[0] in (0xC7, 0xC8, 0xC9):
            size, code = self._header(self._uint(1))
            if code == 127:
                self._open(size)
            else:
                self._at = 0
        value = self._value()
        if self._at != len(data):
            self._fail("bytes follow the value")
        return value

    def _open(self, size: int) -> None:
        """Reads the version and flags in a message's header."""
        is_whole = size == len(self._data) - self._at
        version = self._uint(1)
        flags = self._uint(1) if version == 2 else 1
        if not is_whole or version not in (1, 2) or flags > 1:
            self._fail("a newer version wrote this graph")
        self._is_graph = flags == 1
        self._tables = Tables() if version == 2 else None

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
            text = self._data[begin : self._at].decode()
            if self._tables is not None:
                self._tables.strings.append(text)
            return text
        if lead >= 0xE0:
            if self._tables is not None and lead - 0xE0 < len(self._tables.slots):
                return self._shaped(self._tables.slots[lead - 0xE0])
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
            return self._numbered(self._take(self._uint(1 << lead - 0xD9)).decode())
        if 0xDC <= lead <= 0xDF:
            count = self._uint(4 if lead & 1 else 2)
            return self._array(count) if lead < 0xDE else self._map(count)
        if lead == 0xC1:
            if self._tables is None:
                self._fail("corrupt message: MessagePack has no byte c1")
            return self._shaped(self._tables.shape(self._value()))
        return self._extension(lead)

    def _array(self, count: int) -> list[Any]:
        if count >= MIN_BULK_FLOATS and (floats := self._floats(count)):
            return self._register(floats)
        array: list[Any] = self._register([])
        try:
            for _ in range(count):
                array.append(self._value())
        except Fault as fault:
            fault.add_key(len(array))
            raise
        return array

    def _map(self, count: int, numbers_keys: bool = False) -> dict[Any, Any]:
        value: dict[Any, Any] = self._register({})
        read_key = self._value if numbers_keys else self._key
        key: Any = ""
        try:
            for _ in range(count):
                key = read_key()
                if type(key) is not str:
                    return self._foreign_map(value, key, count)
                value[key] = self._value()
        except Fault as fault:
            fault.add_key(key)
            raise
        if self._tables is not None:
            self._tables.define(list(value))
        return value

    def _shaped(self, keys: tuple[str, ...]) -> dict[str, Any]:
        value: dict[str, Any] = self._register({})
        key = ""
        try:
            for key in keys:
                value[key] = self._value()
        except Fault as fault:
            fault.add_key(key)
            raise
        return value

    def _foreign_map(self, partial: dict[Any, Any], key: Any, count: int) -> dict[Any, Any]:
        """Reads the rest of a map with non-string keys, which only third-party encoders write."""
        if self._is_graph or self._tables is not None:
            self._fail("corrupt message: a key is not a string")
        entries = [*partial.items(), (key, self._value())]
        entries += [(self._value(), self._value()) for _ in range(count - len(entries))]
        return self._filled(Map(), entries)

    # ---- extensions ---------------------------------------------------------------------------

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
        return self._numbered(self._take(size).decode("utf-16-le", "surrogatepass"))

    def _repeated_string(self, size: int) -> str:
        if self._tables is None:
            self._fail("corrupt message: a repeated string in format 1")
        return self._tables.string(self._uint(size))

    def _back_reference(self, size: int) -> Any:
        known = self._object_at(self._uint(size))
        if isinstance(known, _Name):
            self._refuse(40)
        return known.value if isinstance(known, _Buffer) else known

    def _reference(self, size: int) -> Any:
        return self._refs[self._uint(size)]

    def _extras(self, _: int) -> Any:
        """Reads an object with extra JavaScript state.

        Flags such as "frozen" and the source of getters are ignored. Any other state is an error.
        """
        count = self._container_length(0x90, 0xDC)
        value = self._value()
        if self._data[self._at] != 0xC0:
            self._fail("an instance of a class has no counterpart in Python: put a plain object")
        for _ in range(3):
            self._value()
        if count == 6 and self._data[self._at : self._at + len(_ACCESSORS)] == _ACCESSORS:
            self._value()
            self._value()
        elif count != 4:
            self._fail("an object with hidden, symbol or array properties: put a plain object")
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
        return self._map(self._container_length(0x80, 0xDE), numbers_keys=True)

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
        if self._value() != "Instant":
            self._fail("a Temporal value has no counterpart in Python: put an Instant or a string")
        return self._register(_instant.value_of(_instant.parse(self._numbered(self._string()))))

    def _raw_json(self, _: int) -> RawJSON:
        if self._container_length(0x90, 0xDC) != 1:
            self._fail("corrupt message: raw JSON must have one field")
        try:
            return self._register(RawJSON(self._numbered(self._string())))
        except ValueError:
            self._fail("corrupt message: invalid raw JSON")

    # ---- arrays and buffers -------------------------------------------------------------------

    def _own_view(self, kind: int, data: bytes) -> Any:
        """Returns a view of all of `data`, and registers it and its buffer for back references."""
        buffer = _Buffer(np.frombuffer(data, np.uint8))
        value = self._register(_view(buffer, kind, 0, len(data) // DTYPES[kind].itemsize))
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


def _view(buffer: _Buffer, kind: int, offset: int, length: int | None) -> Any:
    """Returns an array over part of a buffer, or a memoryview for a DataView."""
    dtype = DTYPES[kind]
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
    13: Decoder._repeated_string,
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
    56: Decoder._raw_json,
    255: Decoder._timestamp,
}
"""Payload readers, by extension type."""
