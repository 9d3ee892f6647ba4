"""Encodes a value as a message. See docs/internals/format.md."""

from __future__ import annotations

import datetime
import itertools
import struct
from collections.abc import Callable
from typing import Any

import numpy as np

from . import _arrow, _collections, _instant, _packing
from ._envelope import Part, enclose
from ._fault import Fault
from ._ref import ObjectRef
from ._refusals import refuse_records, refuse_subclass, unsupported, unsupported_elements
from .errors import EncodeError
from .types import MAX_SAFE_INTEGER, BigInt, Map, RawJSON, Undefined

BUFFER_BYTES = 32768
"""Arrays of at least this many bytes are stored as out-of-band buffers (PLASMID_BUFFER_BYTES)."""

_TOO_LONG = "the value takes 4 GiB or more without its arrays: store long strings as bytes"

KINDS = {
    "i1": 0,
    "u1": 1,
    "i2": 3,
    "u2": 4,
    "i4": 5,
    "u4": 6,
    "f2": 7,
    "f4": 8,
    "f8": 9,
    "i8": 10,
    "u8": 11,
}
"""Maps a numpy element type to the format's code for the matching typed array class."""


class Encoder:
    """Encodes one message into `out`, and collects the `buffers` and `refs` that it refers to."""

    def __init__(self, find_part: Callable[[Part], ObjectRef | None] = lambda _: None) -> None:
        """`find_part` returns a ref to a part if the destination has it. Others are copied."""
        self.out = bytearray()
        self.buffers: list[np.ndarray | _arrow.Stream] = []
        self.refs: list[ObjectRef] = []
        self.consumed: dict[int, tuple[object, _arrow.Stream]] = {}
        """The tables that can be read only once, by id. The attempts of an update share them."""
        self._next = 0
        self._numbers: dict[int, int] = {}
        self._alive: list[object] = []  # keeps written objects alive, so no id() is reused
        self._is_graph = False
        self._depth = 0
        self._find_part = find_part
        self._part_indexes: list[int] = []
        self._needs_envelope = False

    def encode(self, value: object) -> bytes:
        """Returns the message. Raises EncodeError with the path of an unsupported value."""
        try:
            self._write(value)
        except Fault as fault:
            raise EncodeError(fault.what, fault.location) from None
        except RecursionError:
            raise EncodeError("the value is nested too deeply for Python", "$") from None
        except struct.error:  # a length that needs more than 32 bits
            raise EncodeError(_TOO_LONG, "$") from None
        if len(self.out) + 4 * len(self._part_indexes) > 0xFFFFFFE0:
            raise EncodeError(_TOO_LONG, "$")
        if self._is_graph:
            message = b"\xc9" + struct.pack(">IBB", len(self.out) + 1, 127, 1) + self.out
        else:
            message = bytes(self.out)
        return enclose(message, self._part_indexes) if self._needs_envelope else message

    def _write(self, value: Any) -> None:
        kind = type(value)
        if kind is str:
            self._string(value)
        elif kind is int:
            self._integer(value)
        elif kind is float:
            self.out += b"\xcb" + struct.pack(">d", value)
        elif value is None:
            self.out.append(0xC0)
        elif kind is bool:
            self.out.append(0xC3 if value else 0xC2)
        elif kind is dict:
            self._dict(value)
        elif kind is list or kind is tuple:
            self._list(value)
        elif kind is np.ndarray:
            self._array(value, value)
        elif kind is bytes:
            self._bytes(value)
        elif kind is datetime.datetime:
            self._instant(value)
        else:
            self._write_other(value)

    def _write_other(self, value: Any) -> None:
        if _arrow.is_table(type(value)):
            self._table(value)
            return
        if type(value) is Part:
            self._part(value)
            return
        if type(value) is RawJSON:
            self._raw_json(value)
            return
        refuse_records(value)
        if isinstance(value, ObjectRef):
            self._index(4, len(self.refs))
            self.refs.append(value)
        elif isinstance(value, _collections.SharedCollection):
            self._collection(value)
        elif isinstance(value, Undefined):
            self._extension(0, b"\0")
        elif isinstance(value, BigInt):
            self._big(value)
        elif isinstance(value, np.ndarray) and not isinstance(value, np.ma.MaskedArray):
            self._array(np.asarray(value), value)
        elif isinstance(value, np.generic):
            self._scalar(value)
        elif isinstance(value, (bytes, bytearray)):
            self._bytes(value)
        elif isinstance(value, memoryview):
            self._memory(value)
        elif isinstance(value, datetime.datetime):
            self._instant(value)
        elif isinstance(value, (set, frozenset)):
            self._set(value)
        elif isinstance(value, dict):
            self._dict(value)
        elif isinstance(value, (list, tuple)):
            self._list(value)
        elif isinstance(value, str):
            self._string(_plain(value, str, str.__str__))
        elif isinstance(value, int):
            self._integer(_plain(value, int, int.__int__))
        elif isinstance(value, float):
            self._write(_plain(value, float, float.__float__))
        else:
            raise Fault(unsupported(value))
        refuse_subclass(value)

    # ---- plain data ---------------------------------------------------------------------------

    def _string(self, text: str) -> None:
        try:
            data = text.encode()
        except UnicodeEncodeError:  # a lone surrogate
            self._extension(2, text.encode("utf-16-le", "surrogatepass"))
            return
        size = len(data)
        if size < 32:
            self.out.append(0xA0 | size)
        else:
            self._size(size, 0xD9)
        self.out += data

    def _size(self, size: int, lead8: int) -> None:
        """Writes a length header. `lead8` is 0xd9 for a string, or 0xc4 for bytes."""
        if size < 256:
            self.out += bytes((lead8, size))
        elif size < 65536:
            self.out += struct.pack(">BH", lead8 + 1, size)
        else:
            self.out += struct.pack(">BI", lead8 + 2, size)

    def _integer(self, value: int) -> None:
        if 0 <= value < 128 or -32 <= value < 0:
            self.out.append(value & 255)
        elif not -MAX_SAFE_INTEGER <= value <= MAX_SAFE_INTEGER:
            self._big(value)
        elif value >= 0:
            power = 0 if value < 256 else 1 if value < 65536 else 2 if value < 2**32 else 3
            self.out += bytes((0xCC + power,)) + value.to_bytes(1 << power, "big")
        else:
            power = 0 if value >= -128 else 1 if value >= -32768 else 2 if value >= -(2**31) else 3
            self.out += bytes((0xD0 + power,)) + value.to_bytes(1 << power, "big", signed=True)

    def _big(self, value: int) -> None:
        size = max(8, value.bit_length() // 8 + 1)
        self._extension(1, int(value).to_bytes(size, "big", signed=True))

    def _count(self, count: int, fix: int, lead16: int) -> None:
        """Writes an array header (`fix` 0x90, `lead16` 0xdc) or a map header (0x80, 0xde)."""
        if count < 16:
            self.out.append(fix | count)
        elif count < 65536:
            self.out += struct.pack(">BH", lead16, count)
        else:
            self.out += struct.pack(">BI", lead16 + 1, count)

    def _extension(self, code: int, data: bytes) -> None:
        size = len(data)
        if size in (1, 2, 4, 8, 16):
            self.out.append(0xD3 + size.bit_length())
        else:
            self._size(size, 0xC7)
        self.out.append(code)
        self.out += data

    def _index(self, code: int, index: int) -> None:
        size = 1 if index < 256 else 2 if index < 65536 else 4
        self._extension(code, index.to_bytes(size, "big"))

    def _begin(self, code: int) -> int:
        """Begins an extension of unknown length. `_end` must follow."""
        self.out += b"\xc9\0\0\0\0" + bytes((code,))
        return len(self.out)

    def _end(self, begin: int) -> None:
        struct.pack_into(">I", self.out, begin - 5, len(self.out) - begin)

    # ---- objects, numbered for back references ------------------------------------------------

    def _write_if_seen(self, value: object, numbers: int = 1) -> bool:
        """Writes a back reference and returns True if `value` was already written.

        Otherwise reserves `numbers` back-reference indexes for it and returns False.
        """
        number = self._numbers.get(id(value))
        if number is not None:
            self._is_graph = True
            self._index(3, number)
            return True
        self._numbers[id(value)] = self._next
        self._next += numbers
        self._alive.append(value)
        return False

    def _write_if_shared(self, container: object) -> bool:
        """Like `_write_if_seen`, but an immutable container is never a back reference.

        CPython shares equal constants, which would become a single mutable container for readers.
        """
        if not isinstance(container, (tuple, frozenset)):
            return self._write_if_seen(container)
        self._next += 1
        return False

    def _list(self, value: Any) -> None:
        if self._write_if_shared(value):
            return
        members = tuple(value)
        if len(members) < _packing.MIN_PACKED_LENGTH or not self._packed_container(25, members):
            self._members(members)

    def _packed_container(self, code: int, members: tuple[Any, ...]) -> bool:
        """Writes a packed array or Set, or writes nothing and returns False."""
        begin = self._begin(code)
        if not self._packed(members):
            del self.out[begin - 6 :]
            return False
        self._end(begin)
        return True

    def _packed(self, members: tuple[Any, ...]) -> bool:
        """Writes a packed list, or writes nothing and returns False."""
        kind = _packing.type_of_all(members) if self._depth <= _packing.MAX_PACKED_DEPTH else None
        if (kind is int or kind is float) and (numbers := _packing.packed_numbers(members)):
            self._extension(5, numbers)
        elif kind is str and (strings := _packing.packed_strings(members)):
            begin = self._begin(6)
            self.out.append(strings[0])
            self._integer(len(members))
            self.out += strings[1]
            self._string(strings[2])
            self._end(begin)
        else:
            return kind is dict and self._records(members)
        return True

    def _records(self, records: tuple[dict[Any, Any], ...]) -> bool:
        """Writes dicts in columns, unless they differ in their keys or need a back reference."""
        numbers = dict(zip(map(id, records), itertools.count(self._next)))
        if len(numbers) < len(records) or any(map(self._numbers.__contains__, numbers)):
            return False
        columns = _packing.columns_of(records)
        if columns is None:
            return False
        self._numbers.update(numbers)
        self._next += len(records)
        self._alive.append(records)
        begin = self._begin(8)
        self._members(tuple(columns))
        self._integer(len(records))
        self._depth += 2
        for key, column in columns.items():
            try:
                if not self._packed(column):
                    self._members(column)
            except Fault as fault:
                # In the value, the record's index comes before the key.
                row = fault.path.pop()
                fault.add_key(key)
                fault.path.append(row)
                raise
        self._depth -= 2
        self._end(begin)
        return True

    def _members(self, members: tuple[Any, ...]) -> None:
        """Writes an array. `members` is a copy, since another thread may mutate the original."""
        self._count(len(members), 0x90, 0xDC)
        if len(members) >= _packing.MIN_PACKED_LENGTH and _packing.type_of_all(members) is float:
            self.out += _packing.plain_floats(members)
            return
        at = 0
        self._depth += 1
        try:
            for at, member in enumerate(members):  # noqa: B007
                self._write(member)
        except Fault as fault:
            fault.add_key(at)
            raise
        self._depth -= 1

    def _dict(self, value: dict[Any, Any]) -> None:
        if self._write_if_seen(value):
            return
        entries = tuple(value.items())
        if isinstance(value, Map) or not all(isinstance(key, str) for key, _ in entries):
            if sum(isinstance(key, (float, np.floating)) and key != key for key, _ in entries) > 1:
                raise Fault("a dict has several NaN keys, which are one key in a Map: combine them")
            begin = self._begin(21)
            self._entries(entries)
            self._end(begin)
        else:
            self._entries(entries)

    def _entries(self, entries: tuple[tuple[Any, Any], ...]) -> None:
        self._count(len(entries), 0x80, 0xDE)
        key: object = None
        self._depth += 1
        try:
            for key, member in entries:
                self._write(key)
                self._write(member)
        except Fault as fault:
            fault.add_key(key)
            raise
        self._depth -= 1

    def _set(self, value: Any) -> None:
        if self._write_if_shared(value):
            return
        members = tuple(value)
        # Floats are excluded, because a set may have several NaNs, and a packed Set may not.
        is_packable = len(members) >= _packing.MIN_PACKED_LENGTH and type(members[0]) in (int, str)
        if is_packable and self._packed_container(27, members):
            return
        begin = self._begin(22)
        self._members(members)
        self._end(begin)

    def _instant(self, value: datetime.datetime | np.datetime64) -> None:
        """Writes a Date, or a Temporal.Instant if the value has sub-microsecond precision."""
        self._next += 1
        nanoseconds = _instant.nanoseconds_of(value)
        if nanoseconds is None:
            self._extension(16, b"")
        elif nanoseconds % 1000 == 0:
            self._timestamp(*divmod(nanoseconds, 10**9))
        else:
            begin = self._begin(51)
            self._members(("Instant", _instant.text_of(nanoseconds)))
            self._end(begin)

    def _raw_json(self, value: RawJSON) -> None:
        self._next += 1
        begin = self._begin(56)
        self._members((value.text,))
        self._end(begin)

    def _timestamp(self, seconds: int, nanos: int) -> None:
        if nanos == 0 and 0 <= seconds < 2**32:
            self._extension(255, seconds.to_bytes(4, "big"))
        elif 0 <= seconds < 2**34:
            self._extension(255, (nanos << 34 | seconds).to_bytes(8, "big"))
        else:
            self._extension(255, struct.pack(">Iq", nanos, seconds))

    def _scalar(self, value: Any) -> None:
        if isinstance(value, np.bool_):
            self._write(bool(value))
        elif isinstance(value, np.integer) and not isinstance(value, np.timedelta64):
            self._write(int(value))
        elif isinstance(value, np.floating) and value.dtype.itemsize <= 8:
            self._write(float(value))
        elif isinstance(value, np.datetime64):
            self._instant(value)
        elif isinstance(value, np.str_):  # item() would drop trailing NULs
            self._string(str.__str__(value))
        elif isinstance(value, np.bytes_):
            self._write(b"".join([memoryview(value)]))
        else:
            raise Fault(unsupported(value))

    # ---- arrays -------------------------------------------------------------------------------

    def _array(self, array: np.ndarray, identity: object) -> None:
        if array.dtype.str[1:] not in KINDS and array.dtype != np.bool_:
            raise Fault(unsupported_elements(array.dtype))
        if array.dtype.byteorder == ">":
            array = array.astype(array.dtype.newbyteorder("<"))
        if array.ndim == 1 and array.dtype != np.bool_:
            if not self._write_if_seen(identity, 2):
                self._view(np.ascontiguousarray(array))
        elif not self._write_if_seen(identity):
            self._tensor(array)

    def _bytes(self, value: bytes | bytearray) -> None:
        # Never write short bytes as back references. CPython shares equal constants, which would
        # become a single mutable array in JavaScript.
        if isinstance(value, bytes) and len(value) < 256:
            self._next += 2
        elif self._write_if_seen(value, 2):
            return
        self._view(np.frombuffer(value, np.uint8))

    def _view(self, array: np.ndarray) -> None:
        """Writes a contiguous 1-D array.

        The caller has already reserved back-reference indexes for the array and its buffer.
        """
        kind = KINDS[array.dtype.str[1:]]
        data = array.view(np.uint8)
        if data.size >= BUFFER_BYTES:
            self._buffer_view(kind, array.size, data)
        elif kind == 1:
            self._size(data.size, 0xC4)
            self.out += data.data
        else:
            self._extension(20, bytes((kind,)) + data.tobytes())

    def _buffer_view(self, kind: int, length: int, data: np.ndarray | _arrow.Stream) -> None:
        begin = self._begin(19)
        self.out += bytes((kind, 0))
        self._integer(length)
        self._index(18, len(self.buffers))
        self._end(begin)
        self.buffers.append(data)

    def _begin_reduced(self, builder: str, module: str, arguments: int) -> int:
        """Begins an object that Bun rebuilds by calling `builder`.

        The caller must then write the arguments and call `_end`.
        """
        begin = self._begin(53)
        self.out.append(0x92)
        name = self._begin(40)
        self._string(builder)
        self._string(module)
        self._end(name)
        self.out.append(0x90 | arguments)
        return begin

    def _table(self, value: object) -> None:
        # Five objects get back-reference indexes: the table, its builder's name, the builder's
        # argument list, the stream, and the stream's buffer.
        if self._write_if_seen(value, 5):
            return
        known = self.consumed.get(id(value))
        stream = _arrow.stream_of(value) if known is None else known[1]
        if _arrow.is_lazy(value):
            self.consumed[id(value)] = value, stream
        begin = self._begin_reduced("tableOfStream", _arrow.MODULE, 1)
        if stream.size >= BUFFER_BYTES:
            self._buffer_view(KINDS["u1"], stream.size, stream)
        else:
            self._view(stream.copy())
        self._end(begin)

    def _collection(self, value: _collections.SharedCollection) -> None:
        # The collection, its class name and the argument list get back-reference indexes.
        if self._write_if_seen(value, 3):
            return
        begin = self._begin_reduced(type(value).__name__, _collections.MODULE, 1)
        layout = _collections.layout_of(value)
        self._needs_envelope |= layout["version"] > 1
        self._dict(layout)
        self._end(begin)

    def _part(self, value: Part) -> None:
        ref = self._find_part(value)
        if ref is None:
            self._dict(value)
        else:
            self._part_indexes.append(len(self.refs))
            self._write(ref)

    def _tensor(self, array: np.ndarray) -> None:
        """Writes a Tensor. C and Fortran order are preserved; other layouts are copied."""
        is_fortran = array.flags.f_contiguous and not array.flags.c_contiguous
        array = array if is_fortran else np.ascontiguousarray(array).reshape(array.shape)
        flat = array.reshape(-1, order="F" if is_fortran else "C")
        strides = _strides(array.shape[::-1])[::-1] if is_fortran else _strides(array.shape)
        begin = self._begin_reduced("Tensor", "plasmid-store/tensor", 4)
        self._next += 4  # back-reference indexes: class name, argument list, array, buffer
        self._view(flat.view(np.uint8) if array.dtype == np.bool_ else flat)
        for numbers in (array.shape, strides):
            self._next += 1
            self._members(tuple(numbers))
        self._string(array.dtype.name)
        self._end(begin)

    def _memory(self, value: memoryview) -> None:
        """Writes a memoryview: plain bytes as an ArrayBuffer, anything else as an array."""
        if value.format != "B" or value.ndim != 1:
            self._array(np.asarray(value), value)
            return
        if self._write_if_seen(value):
            return
        data = np.ascontiguousarray(np.frombuffer(value, np.uint8) if value.contiguous else value)
        if data.size >= BUFFER_BYTES:
            self._index(18, len(self.buffers))
            self.buffers.append(data)
        else:
            self._extension(17, data.tobytes())


def _plain(value: Any, base: type, convert: Callable[[Any], Any]) -> Any:
    """Converts a subclass instance to `base`, ignoring any overridden `__str__` or `__int__`."""
    return (
        convert(value) if issubclass(type(value), base) else base(value)
    )  # base() handles proxies


def _strides(shape: tuple[int, ...]) -> list[int]:
    """Returns contiguous row-major strides, in elements. numpy's own strides may be negative."""
    strides, step = [], 1
    for length in reversed(shape):
        strides.append(step)
        step *= length
    return strides[::-1]
