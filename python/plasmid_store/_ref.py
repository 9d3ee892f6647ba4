"""Refs to objects."""

from __future__ import annotations

from typing import Any, Protocol

from ._finalizer import Finalizer, hide_from_collector
from ._session import REF_TEXT
from .errors import InvalidArgumentError


class RefOwner(Protocol):
    """The part of Store that a ref uses."""

    def pin(self, target: ObjectRef) -> None: ...


class ObjectRef:
    """A reference to one object, for ever. The object stays in the store as long as a program has
    a ref to it. Refs can be part of other values. `export()` gives a text for other processes.
    """

    __slots__ = ("words", "store", "_handle")

    def __init__(self, words: tuple[int, ...], store: RefOwner, handle: Finalizer | None) -> None:
        self.words = words
        """The slot, which is a hint, and the four words of the id."""
        self.store: Any = store
        """The Store that returned this ref."""
        self._handle = handle
        if handle is not None:
            hide_from_collector(handle)

    def export(self) -> str:
        """Pins the object, and returns text for `store.parse` in any process, Bun's included."""
        self.store.pin(self)
        return str(self)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ObjectRef) and self.words[1:] == other.words[1:]

    def __hash__(self) -> int:
        return hash(self.words[1:])

    def __str__(self) -> str:
        slot, *words = self.words
        return f"plasmid:{''.join(f'{word:08x}' for word in words)}@{slot}"

    def __repr__(self) -> str:
        return f"ObjectRef({self})"

    def __copy__(self) -> ObjectRef:
        return self

    def __deepcopy__(self, _: object) -> ObjectRef:
        return self

    def __reduce__(self) -> tuple[object, ...]:
        raise TypeError("a ref cannot be pickled: pass ref.export(), and store.parse() it there")


def parse(text: str) -> tuple[tuple[int, ...], tuple[int, int, int]]:
    """Returns the words of an exported ref, and the name of its pin; zeros if it has none."""
    match = REF_TEXT.fullmatch(text) if isinstance(text, str) else None
    if match is None:
        raise InvalidArgumentError(f"this is not the text of a ref: {text!r:.80}")
    words, slot, pin, first, second = match.groups()
    name = (0, 0, 0) if pin is None else (int(pin), int(first, 16), int(second, 16))
    return (int(slot), *(int(words[at : at + 8], 16) for at in (0, 8, 16, 24))), name
