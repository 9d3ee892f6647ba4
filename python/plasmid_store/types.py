"""Python types for JavaScript values that have no built-in equivalent."""

from __future__ import annotations

import re
from dataclasses import dataclass

MAX_SAFE_INTEGER = 2**53 - 1
"""The largest int that is a number in JavaScript. Larger ones are BigInts."""


class Undefined:
    """The type of JavaScript's `undefined`. A falsy singleton."""

    _instance: Undefined | None = None

    def __new__(cls) -> Undefined:
        if cls._instance is None:
            cls._instance = super().__new__(cls)
        return cls._instance

    def __bool__(self) -> bool:
        return False

    def __repr__(self) -> str:
        return "undefined"

    def __reduce__(self) -> str:
        return "undefined"


undefined = Undefined()


class BigInt(int):
    """An integer that JavaScript reads as a BigInt, even if it is small.

    >>> store.put({"id": BigInt(5)})  # 5n in Bun
    """

    __slots__ = ()

    def __repr__(self) -> str:
        return f"BigInt({int(self)})"

    __str__ = int.__repr__


class Map(dict):  # type: ignore[type-arg]
    """A dict that JavaScript reads as a Map, even if all its keys are strings."""

    __slots__ = ()

    def __repr__(self) -> str:
        return f"Map({super().__repr__()})"


_JSON_SCALAR = re.compile(
    r"null|true|false|-?(0|[1-9][0-9]*)(\.[0-9]+)?([eE][+-]?[0-9]+)?"
    r'|"([^"\\\x00-\x1f]|\\["\\/bfnrt]|\\u[0-9a-fA-F]{4})*"'
)


@dataclass(frozen=True)
class RawJSON:
    """JavaScript's `JSON.rawJSON(text)`: the exact JSON of a number, string, boolean or null."""

    text: str

    def __post_init__(self) -> None:
        if _JSON_SCALAR.fullmatch(self.text) is None:
            raise ValueError(f"{self.text!r} is not the JSON of a number, string, boolean or null")
