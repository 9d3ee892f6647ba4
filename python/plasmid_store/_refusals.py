"""Detects values that would lose information when stored, and suggests what to store instead."""

from __future__ import annotations

import dataclasses
import enum
import warnings

import numpy as np

from ._fault import Fault

_HINTS = {
    "date": "store a datetime, or value.isoformat()",
    "timedelta": "store value // timedelta(microseconds=1)",
    "Timedelta": "store value.isoformat()",
    "timedelta64": 'store value.astype("int64") and its unit',
    "NAType": "store None",
    "range": "store list(value)",
    "generator": "store list(value)",
    "deque": "store list(value)",
    **dict.fromkeys(("complex", "complex64", "complex128"), "store [value.real, value.imag]"),
    **dict.fromkeys(
        "time Decimal Fraction UUID PosixPath longdouble float128 clongdouble complex256".split(),
        "store str(value)",
    ),
    "void": "store a dict of its fields, or value.tobytes()",
    "LazyFrame": "store value.collect()",
    "MultiIndex": "store value.to_frame(index=False)",
}

_TABLE_HINTS = {
    "pandas": 'store a table, such as pandas.DataFrame({"value": value})',
    "pyarrow": 'store a table, such as pyarrow.table({"value": value})',
}
"""Hints for arrays from these packages, whose nulls and types numpy cannot represent."""

_BUILT_IN = (dict, list, tuple, set, frozenset, str, int, float)
_HARMLESS_PACKAGES = ("builtins", "collections", "datetime", "numpy", "pandas", "plasmid_store")
"""Subclasses from these packages, such as `numpy.memmap`, hold no data in their attributes."""


def package_of(kind: type) -> str:
    return str(kind.__module__).partition(".")[0]


def refuse_records(value: object) -> None:
    """Rejects objects that look like plain data, but would lose their field names or type."""
    name = type(value).__name__
    if dataclasses.is_dataclass(type(value)):
        raise Fault(f"{name} is a dataclass: store dataclasses.asdict(value)")
    if isinstance(value, enum.Enum):
        raise Fault(f"{name} is an enum: store value.value")
    if isinstance(value, tuple) and hasattr(value, "_asdict"):
        raise Fault(f"{name} is a named tuple: store value._asdict()")
    if isinstance(value, _BUILT_IN) and getattr(value, "__dict__", None):
        raise Fault(f"{name} has attributes of its own, which would be lost: store plain data")


def check_subclass(value: object) -> None:
    """Warns if a value's attributes will be lost, such as the unit of an array subclass."""
    kind = type(value)
    if package_of(kind) in _HARMLESS_PACKAGES:
        return
    has_slots = any(vars(base).get("__slots__") for base in kind.__mro__)
    if has_slots or (kind.__dictoffset__ and vars(value)):
        message = f"{kind.__name__} is stored without its attributes: store them separately"
        warnings.warn(message, RuntimeWarning, stacklevel=2)


def unsupported(value: object) -> str:
    name = type(value).__name__
    if isinstance(value, np.ma.MaskedArray):
        return "a masked array cannot be stored: store its .data and its .mask"
    hint = _HINTS.get(name)
    if hint is None and hasattr(value, "__array__"):
        only_elements = "store numpy.asarray(value), and any labels, units or masks separately"
        hint = _TABLE_HINTS.get(package_of(type(value)), only_elements)
    hint = hint or "store dicts, lists, strings, numbers, arrays and tables"
    return f"{name} cannot be stored: {hint}"


def unsupported_elements(dtype: np.dtype) -> str:
    if dtype.kind in "mM":
        hint = 'store array.astype("int64") and its unit'
    elif dtype.kind in "OUST":
        hint = "store array.tolist()"
    elif dtype.kind == "c":
        hint = "store array.real and array.imag"
    elif dtype.names is not None:
        return "an array of records cannot be stored: store a dict with an array for each field"
    else:
        hint = "store array.tobytes(), or round it to a type of up to 64 bits"
    return f"an array of {dtype} cannot be stored: {hint}"
