"""Decodes a stored object together with its parts."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from ._decoder import Decoder
from ._envelope import Part, has_envelope, open_envelope
from ._fault import DECODE_FAILURES, Fault, decode_error
from ._read import Contents
from ._ref import ObjectRef


def assemble(contents: Contents, read: Callable[[ObjectRef], Contents]) -> Any:
    """Returns an object's value. Its parts are read first, so that it never has to wait for one."""
    data, buffers, refs = contents
    if not refs or not has_envelope(data):
        return Decoder(data, buffers, refs).decode()
    table: list[object] = [*refs]
    for index in _checked(_part_indexes, data, len(refs)):
        table[index] = _checked(Part, Decoder(*read(refs[index])).decode(), refs[index].words)
    return Decoder(data, buffers, table).decode()


def _part_indexes(data: bytes, count: int) -> list[int]:
    indexes = sorted(set(open_envelope(data)[0]))
    if indexes and indexes[-1] >= count:
        raise Fault(f"the object is damaged: it has no part {indexes[-1]}; put it again")
    return indexes


def _checked(call: Callable[..., Any], *arguments: object) -> Any:
    try:
        return call(*arguments)
    except DECODE_FAILURES as failure:
        raise decode_error(failure) from None
