"""The numbered strings and shapes of a format 2 message. See docs/internals/format.md."""

from __future__ import annotations

from typing import TypeVar

from ._fault import Fault

_T = TypeVar("_T")

_STRINGS = 65536
_SHAPES = 4096
_MAX_KEYS = 4096
_SLOTS = 24


class Tables:
    """Lists all strings and shapes of one message, in order."""

    def __init__(self) -> None:
        self.strings: list[str] = []
        self.slots: list[tuple[str, ...]] = []
        self._shapes: list[tuple[str, ...]] = []
        self._long_references = 0

    def string(self, number: int) -> str:
        return _latest(self.strings, number, _STRINGS, "string")

    def define(self, keys: list[str]) -> None:
        """Adds the shape of an object that has just ended."""
        if 0 < len(keys) <= _MAX_KEYS:
            self._shapes.append(tuple(keys))

    def shape(self, number: int) -> tuple[str, ...]:
        """Resolves a long reference, which also fills the next slot."""
        shape = _latest(self._shapes, number, _SHAPES, "shape")
        slot = self._long_references % _SLOTS
        self._long_references += 1
        self.slots[slot : slot + 1] = [shape]
        return shape


def _latest(items: list[_T], number: int, period: int, what: str) -> _T:
    """Returns the last item with this number. Numbers start again at 0 after `period` items."""
    if not 0 <= number < min(len(items), period):
        raise Fault(f"corrupt message: reference to unknown {what} {number}")
    return items[number + (len(items) - 1 - number) // period * period]
