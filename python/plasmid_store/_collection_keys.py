"""Compares, orders and hashes the keys of collections as JavaScript does."""

from __future__ import annotations

import itertools
import struct
import sys
from collections.abc import Iterator
from typing import Any, Union

import numpy as np

from .types import MAX_SAFE_INTEGER, BigInt

Scalar = Union[str, int, float]
"""A string, a BigInt, or a number, which is any other int or a float."""

Key = Union[Scalar, tuple[Scalar, ...]]
"""A key that is an array in JavaScript is a tuple, so that it is hashable."""

_NUMBER, _NAN, _STRING, _ARRAY = range(4)

_MAX_EQUAL_KEYS = 256
"""Bounds a lookup: each integer in a tuple doubles the number of keys that equal it."""


def key_of(value: object) -> Key | None:
    """Returns the key that `put` would write for a value, or None. A bool counts as an int."""
    if not isinstance(value, (tuple, list)):
        return _scalar_of(value)
    elements = tuple(each for each in map(_scalar_of, value) if each is not None)
    return elements if len(elements) == len(value) else None


def _scalar_of(value: object) -> Scalar | None:
    if isinstance(value, str):
        # Python can spell a surrogate pair as one character or as two. Decoding gives one.
        return value if value.isascii() else _units(value).decode("utf-16-be", "surrogatepass")
    if isinstance(value, (np.number, np.bool_)):
        value = value.item()
    if isinstance(value, int):
        is_big = isinstance(value, BigInt) or abs(value) > MAX_SAFE_INTEGER
        return BigInt(value) if is_big else int(value)
    return float(value) if isinstance(value, float) else None


def equal_keys(value: object) -> Iterator[Key]:
    """Yields the keys that equal `value` in Python, starting with the one of its own type.

    1 and 1n are different keys in JavaScript, but a dict finds either of them with 1.
    """
    key = key_of(value)
    if isinstance(key, tuple):
        return itertools.islice(itertools.product(*map(_equal_scalars, key)), _MAX_EQUAL_KEYS)
    return iter(()) if key is None else _equal_scalars(key)


def _equal_scalars(key: Scalar) -> Iterator[Scalar]:
    yield key
    if isinstance(key, BigInt):
        if abs(key) <= sys.float_info.max and float(key) == key:
            yield float(key)
    elif not isinstance(key, str) and key % 1 == 0:
        yield BigInt(key)


def is_same_key(a: Key, b: Key) -> bool:
    """Returns whether a JavaScript Map considers two scalars equal, or all elements of two."""
    if isinstance(a, tuple) and isinstance(b, tuple):
        return len(a) == len(b) and all(map(is_same_key, a, b))
    return isinstance(a, BigInt) == isinstance(b, BigInt) and (a == b or (a != a and b != b))


def order_of(key: Key) -> tuple[int, Any]:
    """Sorts numbers and BigInts by value, then NaN, then strings by UTF-16 units, then tuples."""
    if isinstance(key, tuple):
        return _ARRAY, tuple(map(order_of, key))
    if isinstance(key, str):
        return _STRING, _units(key)
    return (_NUMBER, key) if key == key else (_NAN, 0)


def is_same_kind(a: Key, b: Key) -> bool:
    """Returns whether two keys are both tuples, both strings, both NaN, or both other numbers."""
    return order_of(a)[0] == order_of(b)[0]


def has_prefix(key: Key, prefix: str | tuple[Scalar, ...]) -> bool:
    if isinstance(prefix, tuple):
        return isinstance(key, tuple) and order_of(key[: len(prefix)]) == order_of(prefix)
    return isinstance(key, str) and _units(key).startswith(_units(prefix))


def hash_of(key: Key, seed: int) -> int:
    """Returns a key's unsigned 32-bit hash."""
    if key != key:
        return 1
    if isinstance(key, tuple):
        units = [unit for each in key for unit in (_type_unit(each), hash_of(each, seed))]
    elif isinstance(key, (str, BigInt)):
        data = _units(key if isinstance(key, str) else f"{key:x}")
        units = struct.unpack(f">{len(data) // 2}H", data)
    else:
        units = struct.unpack("<4H", struct.pack("<d", key + 0.0))  # adding 0 turns -0 into 0
    state = seed = seed & 0xFFFFFFFF
    for unit in units:
        state = (state ^ unit) * seed & 0xFFFFFFFF
        state ^= state >> 15
    state = state * 0x2C1B3C6D & 0xFFFFFFFF
    return state ^ state >> 15


def _type_unit(element: Scalar) -> int:
    return 1 if isinstance(element, str) else 3 if isinstance(element, BigInt) else 2


def _units(text: str) -> bytes:
    """Returns big-endian UTF-16, whose bytes sort like its units."""
    return str.encode(text, "utf-16-be", "surrogatepass")
