"""Builds a pyarrow.Table over the stored bytes of a table: see docs/internals/format.md."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

import numpy as np

from ._arrow import pyarrow
from ._fault import Fault

_Stored = dict[str, Any]

_UNITS = {"s": "s", "m": "ms", "u": "us", "n": "ns"}
_ALIASES = {
    **dict(zip("cCsSiIlL", "int8 uint8 int16 uint16 int32 uint32 int64 uint64".split())),
    **dict(zip("nbefg", "null bool halffloat float double".split())),
    **dict(zip("zZuU", "binary large_binary string large_string".split())),
    "vz": "binary_view",
    "vu": "string_view",
    "tdD": "date32",
    "tdm": "date64",
    "tts": "time32[s]",
    "ttm": "time32[ms]",
    "ttu": "time64[us]",
    "ttn": "time64[ns]",
    **{f"tD{letter}": f"duration[{unit}]" for letter, unit in _UNITS.items()},
    **dict.fromkeys(("tiM", "tiD", "tin"), "month_day_nano_interval"),
}
"""Maps Arrow format strings without parameters to pyarrow's type names."""

_LISTS = {"+l": "list_", "+L": "large_list", "+vl": "list_view", "+vL": "large_list_view"}
_INTERVAL = np.dtype([("months", "<i4"), ("days", "<i4"), ("nanoseconds", "<i8")])


def table_of_stream(data: np.ndarray) -> Any:
    """Reads a table from an IPC stream or file."""

    def build(pa: Any) -> Any:
        is_file = data[:6].tobytes() == b"ARROW1"
        return (pa.ipc.open_file if is_file else pa.ipc.open_stream)(pa.py_buffer(data)).read_all()

    return _checked(build)


def table_of_batches(schema: _Stored, batches: list[_Stored]) -> Any:
    """Builds a table from a stored schema and the buffers of its batches."""
    return _checked(lambda pa: _Builder(pa).table(schema, batches))


def _checked(build: Callable[[Any], Any]) -> Any:
    """Builds and validates a table, since corrupt offsets would let pyarrow read any memory."""
    pa = pyarrow()
    try:
        table = build(pa)
        table.validate()
        for field, column in zip(table.schema, table.columns):
            _validate(pa, field.type, column)
    except (pa.ArrowException, OSError) as error:
        # pyarrow reports corruption as an ArrowException or a plain OSError. Anything else, such as
        # a TimeoutError from a signal handler, is not about the data.
        if not isinstance(error, pa.ArrowException) and type(error) is not OSError:
            raise
        if isinstance(error, pa.ArrowNotImplementedError):
            advice = "store the column with another type, or try a newer pyarrow"
            raise Fault(f"pyarrow does not support the table ({error}): {advice}") from None
        raise Fault(f"corrupt Arrow table: {error}") from None
    return table


def _validate(pa: Any, kind: Any, column: Any) -> None:
    if pa.types.is_dictionary(kind):
        _validate_dictionaries(pa, column.chunks)
        return
    try:
        column.validate(full=True)
    except pa.ArrowInvalid:
        # Validate only the buffer layout. Some libraries write values that pyarrow rejects, such as
        # a date64 with a time of day.
        for chunk in getattr(column, "chunks", [column]):
            chunk.view(_layout_of(pa, kind)).validate(full=True)


def _validate_dictionaries(pa: Any, chunks: list[Any]) -> None:
    """Validates a dictionary column. A dictionary that batches share is checked only once."""
    last = None
    for chunk in chunks:
        values = chunk.dictionary
        place = (len(values), [buffer and buffer.address for buffer in values.buffers()])
        if place != last:
            _validate(pa, values.type, pa.chunked_array([values]))
        last = place
        chunk.indices.validate(full=True)
        pa.DictionaryArray.from_arrays(chunk.indices, values)  # raises if an index is out of range


def _layout_of(pa: Any, kind: Any) -> Any:
    """Returns a type with the same buffer layout that accepts any fixed-width value."""
    if isinstance(kind, pa.BaseExtensionType):
        return _layout_of(pa, kind.storage_type)
    if pa.types.is_dictionary(kind):
        return pa.dictionary(kind.index_type, _layout_of(pa, kind.value_type))
    if pa.types.is_decimal(kind) or pa.types.is_temporal(kind):
        return pa.binary(kind.bit_width // 8)
    fields = [pa.field("", _layout_of(pa, kind.field(i).type)) for i in range(kind.num_fields)]
    if pa.types.is_struct(kind):
        return pa.struct(fields)
    if pa.types.is_union(kind):
        return pa.union(fields, kind.mode, kind.type_codes)
    if pa.types.is_fixed_size_list(kind):
        return pa.list_(fields[0], kind.list_size)
    if pa.types.is_run_end_encoded(kind):
        return pa.run_end_encoded(fields[0].type, fields[1].type)
    for factory in _LISTS.values():
        if getattr(pa.types, f"is_{factory.rstrip('_')}")(kind):
            return getattr(pa, factory)(fields[0])
    return pa.list_(fields[0]) if pa.types.is_map(kind) else kind


class _Builder:
    """Builds one table from stored fields and columns."""

    def __init__(self, pa: Any) -> None:
        self._pa = pa
        self._seen: set[int] = set()
        self._dictionaries: dict[tuple[int, int], Any] = {}

    def table(self, stored: _Stored, batches: list[_Stored]) -> Any:
        pa = self._pa
        fields = stored["fields"]
        schema = pa.schema(map(self._field, fields), _metadata(stored))
        # pyarrow recognizes extension types by their metadata only when it reads a schema.
        schema = pa.ipc.read_schema(schema.serialize())
        row = pa.struct(list(schema))
        built = []
        for batch in batches:
            length, columns = batch["length"], self._children(row, fields, batch["columns"])
            if any(len(column) != length for column in columns):
                raise Fault("corrupt Arrow table: the columns of a batch differ in length")
            rows = pa.Array.from_buffers(row, length, [None], children=columns)
            built.append(pa.RecordBatch.from_struct_array(rows))
        return pa.Table.from_batches(built, schema)

    def _field(self, stored: _Stored) -> Any:
        if id(stored) in self._seen:  # shared fields could make the schema exponentially large
            raise Fault("corrupt Arrow table: a field occurs twice")
        self._seen.add(id(stored))
        kind = self._type(stored)
        if "dictionary" in stored:
            values = self._field(stored["dictionary"]).type
            kind = self._pa.dictionary(kind, values, stored.get("ordered", False))
        return self._pa.field(stored["name"], kind, stored["nullable"], _metadata(stored))

    def _type(self, stored: _Stored) -> Any:
        pa = self._pa
        head, _, parameters = stored["format"].partition(":")
        fields = [self._field(child) for child in stored.get("children", ())]
        if head in ("vz", "vu") and not hasattr(pa.DataType, "has_variadic_buffers"):
            raise Fault(f"pyarrow {pa.__version__} cannot build views of strings: upgrade it")
        if head in _ALIASES:
            return pa.type_for_alias(_ALIASES[head])
        if head in _LISTS:
            return getattr(pa, _LISTS[head])(fields[0])
        if head.startswith("ts"):
            return pa.timestamp(_UNITS[head[2:]], parameters or None)
        if head == "+s":
            return pa.struct(fields)
        if head == "+m":
            key, item = fields[0].type
            return pa.map_(key.with_nullable(False), item, stored.get("keysSorted", False))
        if head == "+r":
            return pa.run_end_encoded(fields[0].type, fields[1].type)
        numbers = [int(number) for number in parameters.split(",") if number]
        if head == "w":
            return pa.binary(numbers[0])
        if head == "+w":
            return pa.list_(fields[0], numbers[0])
        if head in ("+us", "+ud"):
            return pa.union(fields, "sparse" if head == "+us" else "dense", numbers)
        factory = f"decimal{numbers[2] if len(numbers) > 2 else 128}"
        if head != "d" or not hasattr(pa, factory):
            raise Fault(f"pyarrow {pa.__version__} has no type {stored['format']!r:.40}")
        return getattr(pa, factory)(*numbers[:2])

    def _children(self, kind: Any, fields: list[_Stored], columns: list[_Stored]) -> list[Any]:
        if not len(columns) == len(fields) == kind.num_fields:
            raise Fault("corrupt Arrow table: it lacks some of its columns")
        return [self._array(kind.field(i).type, fields[i], columns[i]) for i in range(len(fields))]

    def _array(self, kind: Any, field: _Stored, column: _Stored) -> Any:
        pa = self._pa
        if isinstance(kind, pa.BaseExtensionType):
            return kind.wrap_array(self._array(kind.storage_type, field, column))
        length, stored = column["length"], column["buffers"]
        if field["format"] in ("tiM", "tiD"):
            stored = [stored[0], _widened(stored[1], field["format"], length)]
        buffers = [None if data is None else pa.py_buffer(data) for data in stored]
        if field["format"].startswith(("n", "+u", "+r")):
            buffers.insert(0, None)  # pyarrow expects a validity bitmap; these types have none
        if pa.types.is_dictionary(kind):
            indices = pa.Array.from_buffers(kind.index_type, length, buffers)
            values = self._dictionary(kind.value_type, field["dictionary"], column["dictionary"])
            return pa.DictionaryArray.from_arrays(indices, values, ordered=kind.ordered, safe=False)
        children = self._children(kind, field.get("children", []), column.get("children", []))
        # pyarrow would abort the process on a null key.
        if pa.types.is_map(kind) and (children[0].null_count or children[0].field(0).null_count):
            raise Fault("corrupt Arrow table: a map has a null key")
        return pa.Array.from_buffers(kind, length, buffers, children=children)

    def _dictionary(self, kind: Any, field: _Stored, parts: list[_Stored]) -> Any:
        pa, key = self._pa, (id(field), id(parts))
        if key not in self._dictionaries:
            arrays = [self._array(kind, field, part) for part in parts] or [pa.nulls(0, kind)]
            if len(arrays) > 1:
                _validate(pa, kind, pa.chunked_array(arrays))
            self._dictionaries[key] = pa.concat_arrays(arrays) if len(arrays) > 1 else arrays[0]
        return self._dictionaries[key]


def _metadata(stored: _Stored) -> dict[bytes, bytes] | None:
    """Decodes stored metadata, in which lone surrogates stand for bytes that are not UTF-8."""
    pairs = stored.get("metadata", {}).items()
    return {_bytes(key): _bytes(value) for key, value in pairs} or None


def _bytes(text: str) -> bytes:
    return text.encode(errors="surrogateescape")


def _widened(data: np.ndarray, format: str, length: int) -> np.ndarray:
    """Converts year-month or day-time intervals to pyarrow's month_day_nano_interval."""
    width = 1 if format == "tiM" else 2
    numbers = np.frombuffer(data, "<i4", length * width).reshape(length, width)
    wide = np.zeros(length, _INTERVAL)
    wide["months" if width == 1 else "days"] = numbers[:, 0]
    if width == 2:
        wide["nanoseconds"] = numbers[:, 1].astype(np.int64) * 10**6
    return wide.view(np.uint8)
