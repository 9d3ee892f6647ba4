"""References to stored objects."""

from __future__ import annotations

from typing import Any, Protocol

from ._finalizer import Finalizer, hide_from_collector
from ._session import REF_TEXT
from .errors import InvalidArgumentError


class RefOwner(Protocol):
    """The part of Store that a ref uses."""

    def pin(self, target: ObjectRef) -> None: ...


class ObjectRef:
    """A reference to one immutable object.

    The object stays in the store while any process holds a ref to it. Refs can be nested in stored
    values. Use `export()` to pass a ref to another process as a string.
    """

    __slots__ = ("words", "store", "may_be_dead", "_handle")

    def __init__(self, words: tuple[int, ...], store: RefOwner, handle: Finalizer | None) -> None:
        self.words = words
        """The table slot (only a lookup hint), then the four words of the id."""
        self.store: Any = store
        """The Store that returned this ref."""
        self.may_be_dead = False
        """Whether the ref was read from a stored value. A put then accepts it if it is dead."""
        self._handle = handle
        if handle is not None:
            hide_from_collector(handle)

    def export(self) -> str:
        """Pins the object and returns a string for `store.parse` in any Python or Bun process."""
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
        raise TypeError("a ref cannot be pickled: send ref.export(), and call store.parse() on it")


def parse(text: str) -> tuple[tuple[int, ...], tuple[int, int, int]]:
    """Returns a ref string's slot and id words, and its pin's id (zeros if it has no pin)."""
    match = REF_TEXT.fullmatch(text) if isinstance(text, str) else None
    if match is None:
        raise InvalidArgumentError(f"not a valid ref string: {text!r:.80}")
    words, slot, pin, first, second = match.groups()
    name = (0, 0, 0) if pin is None else (int(pin), int(first, 16), int(second, 16))
    return (int(slot), *(int(words[at : at + 8], 16) for at in (0, 8, 16, 24))), name
