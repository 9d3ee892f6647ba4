"""Turns the tables of pyarrow, pandas, polars, DuckDB and others into Arrow IPC streams."""

from __future__ import annotations

import functools
import importlib
from types import SimpleNamespace
from typing import Any

import numpy as np

from ._fault import Fault
from ._refusals import package_of

MODULE = "plasmid-store/arrow"

_MIN_PYARROW = 16


class Stream:
    """An Arrow IPC stream as a list of chunks, most of which are the table's own buffers."""

    def __init__(self, pieces: list[np.ndarray]) -> None:
        self.pieces = pieces
        self.size = sum(piece.size for piece in pieces)

    def copy(self) -> np.ndarray:
        return np.concatenate(self.pieces)


def pyarrow() -> Any:
    """Imports pyarrow on first use, because it is optional and slow to load."""
    need = f'an Arrow table needs pyarrow: pip install "pyarrow>={_MIN_PYARROW}"'
    try:
        module = importlib.import_module("pyarrow")
    except ImportError as error:
        raise Fault(f"{need} ({error})") from None
    if int(module.__version__.partition(".")[0]) < _MIN_PYARROW:
        raise Fault(f"{need} (found {module.__version__})")
    return module


@functools.lru_cache(256)
def is_table(kind: type) -> bool:
    # pandas before 2.2 has no `__arrow_c_stream__`, so its types are recognized by name.
    return hasattr(kind, "__arrow_c_stream__") or _is_of(kind, "pandas", "DataFrame", "Series")


def is_lazy(value: object) -> bool:
    """A source without a `shape` may produce its batches only once, and reuse their memory."""
    return not hasattr(type(value), "shape")


def stream_of(value: Any) -> Stream:
    pa = pyarrow()
    written: list[Any] = []
    try:
        reader = _reader(pa, value)
        sink = SimpleNamespace(write=written.append, closed=False)
        with pa.ipc.new_stream(sink, reader.schema, options=pa.ipc.IpcWriteOptions()) as writer:
            for batch in reader:
                first = len(written)
                writer.write_batch(batch)
                if is_lazy(value):
                    written[first:] = [b"".join(written[first:])]
    except pa.ArrowException as error:
        raise _unconvertible(value, error) from None
    return Stream([np.frombuffer(piece, np.uint8) for piece in written if len(piece)])


def _reader(pa: Any, value: Any) -> Any:
    if isinstance(value, pa.RecordBatchReader):
        return value  # Arrow's C interface would reduce its exceptions to strings
    # Convert a Series to a DataFrame, because its own stream would lack its name and index.
    if _is_of(type(value), "pandas", "Series") or _is_of(type(value), "polars", "Series"):
        value = value.to_frame("value" if value.name is None or value.name == "" else value.name)
    if _is_of(type(value), "pandas", "DataFrame"):
        return _of_pandas(pa, value).to_reader()
    if _is_of(type(value), "polars", "DataFrame"):
        for name, kind in value.schema.items():
            if str(kind) == "Object":  # polars would export the addresses of the objects
                raise Fault(f"the column {name!r} has Python objects: convert it to a polars type")
    if not isinstance(value, pa.ChunkedArray):
        try:
            return pa.RecordBatchReader.from_stream(value)
        except pa.ArrowInvalid as error:
            if "non-struct" not in str(error):
                raise
    return pa.table({"value": pa.chunked_array(value)}).to_reader()


def _of_pandas(pa: Any, frame: Any) -> Any:
    try:
        table = pa.Table.from_pandas(frame)
    except (ValueError, TypeError, OverflowError) as error:
        raise _unconvertible(frame, error) from None
    # Reject object columns with nanoseconds, because pyarrow would truncate them to microseconds.
    for (name, column), kind in zip(frame.items(), table.schema.types):
        is_time = pa.types.is_timestamp(kind) or pa.types.is_duration(kind)
        if is_time and column.dtype == object and any(map(_has_nanoseconds, column)):
            fix = "convert it with pandas.to_datetime(column, utc=True) or pandas.to_timedelta"
            raise Fault(f"the object column {name!r} would lose its nanoseconds: {fix}")
    return table


def _has_nanoseconds(value: object) -> bool:
    return getattr(value, "nanosecond", 0) > 0 or getattr(value, "nanoseconds", 0) > 0


def _is_of(kind: type, package: str, *names: str) -> bool:
    """Like issubclass, but without importing the package."""
    return any(base.__name__ in names and package_of(base) == package for base in kind.__mro__)


def _unconvertible(value: object, error: Exception) -> Fault:
    what = "; ".join(map(str, error.args))
    return Fault(f"this {type(value).__name__} cannot be converted to Arrow: {what}")
