"""Format 3: the envelope that lists an object's parts. See docs/internals/format.md."""

from __future__ import annotations

import struct
from collections.abc import Sequence
from typing import Any

from ._fault import Fault

_HEADER = struct.Struct(">BI2sBI")
_EXT32, _TYPE_AND_VERSION = 0xC9, b"\x7f\x03"
_IS_PART = 1


class Part(dict[str, Any]):
    """The value of a part. A put refers to the same object again, if its store still has it."""

    def __init__(self, value: object, words: tuple[int, ...]) -> None:
        if type(value) is not dict:
            raise Fault("the object is damaged: a part is not a plain object; put it again")
        super().__init__(value)
        self.words = words
        """See `ObjectRef.words`. They don't retain the object."""


def has_envelope(data: bytes) -> bool:
    return data[5:7] == _TYPE_AND_VERSION and data[0] == _EXT32


def open_envelope(data: bytes) -> tuple[Sequence[int], bytes]:
    """Returns the indexes of the parts among the object's refs, and the enclosed message."""
    _, size, _, flags, count = _HEADER.unpack_from(data)
    start = _HEADER.size + 4 * count
    if size != len(data) - 6 or start >= len(data):
        raise Fault("corrupt message: its envelope is truncated or has the wrong size")
    if flags > _IS_PART:
        raise Fault(f"a newer version wrote this envelope (flags {flags})")
    return struct.unpack_from(f">{count}I", data, _HEADER.size), data[start:]


def enclose(message: bytes, parts: Sequence[int]) -> bytes:
    size = _HEADER.size - 6 + 4 * len(parts) + len(message)
    header = _HEADER.pack(_EXT32, size, _TYPE_AND_VERSION, 0, len(parts))
    return header + struct.pack(f">{len(parts)}I", *parts) + message
