"""Detects values that would lose information when stored, and suggests what to store instead."""

from __future__ import annotations

import dataclasses
import enum
import types
from typing import Any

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


def refuse_subclass(value: Any) -> None:
    """Rejects an instance that its base type cannot represent, such as an array with a unit."""
    kind = type(value)
    if isinstance(value, np.matrix):
        raise Fault("a matrix would become an array, whose * differs: store numpy.asarray(value)")
    is_harmless = package_of(kind) in _HARMLESS_PACKAGES
    if (isinstance(value, dict) or not is_harmless) and _has_attributes(value):
        raise Fault(
            f"{kind.__name__} has attributes of its own, which would be lost: store plain data"
        )
    if not is_harmless and issubclass(kind, dict) and _hides_entries(value):
        raise Fault(f"{kind.__name__} holds other data than its items() show: store a plain dict")


def _has_attributes(value: object) -> bool:
    slots = (
        slot
        for base in type(value).__mro__
        if "__slots__" in vars(base)
        for slot in vars(base).values()
        if isinstance(slot, types.MemberDescriptorType)
    )
    return bool(getattr(value, "__dict__", None)) or any(hasattr(value, s.__name__) for s in slots)


def _hides_entries(value: dict[Any, Any]) -> bool:
    """The MultiDicts of Flask and Django, for example, show one value of each key's list."""
    shown = dict(value.items())
    return any(key not in shown or shown[key] is not each for key, each in dict.items(value))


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
