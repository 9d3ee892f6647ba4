"""Encodes long, uniform lists in bulk, without a Python call for each element.

See "Packed lists" in docs/internals/format.md.
"""

from __future__ import annotations

import itertools
from typing import Any

import numpy as np

from ._input import DTYPES, PLAIN_FLOAT
from .types import MAX_SAFE_INTEGER

MIN_PACKED_LENGTH = 64
MAX_PACKED_DEPTH = 120
"""A list is packed only if it has at least MIN_PACKED_LENGTH items, and is nested at most
MAX_PACKED_DEPTH levels deep.
"""

_INTEGER_KINDS = (1, 0, 4, 3, 5)
"""The codes of the integer types that a list of numbers may have, smallest first."""
_FLOAT_KIND = 9
_MAX_JOINED_LENGTH = 2**27
"""Packed strings are read as one, which must stay below the limit of every JavaScript engine."""


def type_of_all(values: tuple[Any, ...]) -> type | None:
    """Returns the exact type of the values, if they all have the same."""
    kind = type(values[0])
    return kind if kind is type(values[-1]) and set(map(type, values)) == {kind} else None


def packed_numbers(values: tuple[Any, ...]) -> bytes | None:
    """Returns the payload of a list of ints or of floats, unless one would change its type."""
    if type(values[0]) is float:
        array = np.array(values)
        # The decoder reads a whole float as an int.
        return None if (array == np.rint(array)).any() else _numbers(_FLOAT_KIND, array)
    low, high = min(values), max(values)
    for kind in _INTEGER_KINDS:
        limits = np.iinfo(DTYPES[kind])
        if limits.min <= low and high <= limits.max:
            return _numbers(kind, values)
    return _numbers(_FLOAT_KIND, values) if max(-low, high) <= MAX_SAFE_INTEGER else None


def _numbers(kind: int, values: Any) -> bytes:
    return bytes((kind,)) + np.asarray(values, DTYPES[kind]).tobytes()


def plain_floats(values: tuple[float, ...]) -> bytes:
    """Returns the elements of a MessagePack array."""
    elements = np.empty(len(values), PLAIN_FLOAT)
    elements["lead"], elements["value"] = 0xCB, values
    return elements.tobytes()


def packed_strings(values: tuple[str, ...]) -> tuple[int, bytes, str] | None:
    """Returns the kind of the lengths, the lengths and the concatenation, if the format allows."""
    lengths = list(map(len, values))
    longest = max(lengths)
    if longest >= 0xFFFF or sum(lengths) > _MAX_JOINED_LENGTH:
        return None
    text = "".join(values)
    if not _has_no_surrogates(text):
        return None
    kind = 1 if longest < 0xFF else 4
    return kind, np.array(lengths, DTYPES[kind]).tobytes(), text


def columns_of(records: tuple[dict[Any, Any], ...]) -> dict[str, tuple[Any, ...]] | None:
    """Returns each key's values, if the records have the same two or more keys, in one order."""
    # Copies, since another thread may mutate the originals.
    copies = list(map(dict.copy, records))
    keys = list(copies[0])
    if len(keys) < 2 or set(map(len, copies)) != {len(keys)}:
        return None
    all_keys = list(itertools.chain.from_iterable(copies))
    if set(map(type, all_keys)) != {str} or all_keys != keys * len(copies):
        return None
    if not _has_no_surrogates("".join(keys)):
        return None
    values = tuple(itertools.chain.from_iterable(map(dict.values, copies)))
    return {key: values[at :: len(keys)] for at, key in enumerate(keys)}


def _has_no_surrogates(text: str) -> bool:
    """Whether the text is valid Unicode, and as long in JavaScript as in Python."""
    if text.isascii():
        return True
    try:
        return len(text.encode("utf-16-le")) == 2 * len(text)
    except UnicodeEncodeError:
        return False
