"""The maps, sets and lists of `plasmid-store/collections`, read in place."""

from __future__ import annotations

import operator
from collections.abc import (
    Callable,
    Hashable,
    ItemsView,
    Iterable,
    Iterator,
    Mapping,
    Sequence,
    Set,
    ValuesView,
)
from typing import Any, Generic, TypeVar, overload

import numpy as np

from ._collection_entries import MISSING, Entries, Place
from ._collection_keys import Key, Scalar, has_prefix, is_same_kind, key_of, order_of
from ._collection_values import ReadMessage, position_of
from .errors import InvalidArgumentError

MODULE = "plasmid-store/collections"

K = TypeVar("K")
V = TypeVar("V")
Entry = TypeVar("Entry")


class SharedCollection:
    """An immutable collection that decodes one value at a time, and that threads can share.

    Like an array, it keeps its object alive, even after `close`. Reads raise DecodeError if the
    bytes are damaged, or the value has no Python equivalent.
    """

    def __init__(self, entries: Entries) -> None:
        """Internal. Collections are built in Bun, and returned by `Store.get`."""
        if not isinstance(entries, Entries):
            name = type(self).__name__
            raise TypeError(f"Python cannot build a {name}: call {name}.from() in Bun, and get it")
        self._entries = entries

    def __len__(self) -> int:
        return self._entries.count

    def __repr__(self) -> str:
        return f"<{type(self).__name__} of length {len(self)}>"

    def __copy__(self) -> SharedCollection:
        return self

    def __deepcopy__(self, _: object) -> SharedCollection:
        return self

    def _part(self, key: object, place: Place, path: Sequence[object], default: Any) -> Any:
        value, taken = self._entries.read(key, place, path)
        for at in range(taken, len(path)):
            if isinstance(value, (SharedMap, SharedList)):
                return value.get_in(*path[at:], default=default)
            value = _child(value, path[at])
        return default if value is MISSING else value


class _Keyed(SharedCollection, Generic[K, Entry]):
    """What maps and sets have in common. An entry of a map is `(key, value)`; of a set, a key."""

    def _entry_at(self, position: int) -> Entry:
        raise NotImplementedError

    def _key_at(self, position: int) -> Any:
        return self._entries.key_at(position)[0]

    def __contains__(self, key: object) -> bool:
        return self._entries.find(key) is not None

    def __iter__(self) -> Iterator[K]:
        return map(self._key_at, range(len(self)))

    def __reversed__(self) -> Iterator[K]:
        return map(self._key_at, reversed(range(len(self))))

    @property
    def sorted(self) -> bool:
        """Whether it was built with `{ sorted: true }`, which the methods below require.

        Numbers come first, then NaN, then strings by UTF-16 units, then tuples.
        """
        return self._entries.is_sorted

    def range(
        self,
        start: Key | None = None,
        stop: Key | None = None,
        *,
        reverse: bool = False,
        offset: int = 0,
        limit: int | None = None,
    ) -> Iterator[Entry]:
        """Iterates over the entries with `start <= key < stop`. A bound of None is open.

        Yields nothing if no key is of the same kind as a bound (see `floor`). `reverse` starts at
        the greatest key, `offset` skips entries without visiting them, and `limit` ends early.
        """
        return self._iterate(self._between("range", start, stop), reverse, offset, limit)

    def with_prefix(
        self,
        prefix: str | Sequence[Scalar],
        *,
        reverse: bool = False,
        offset: int = 0,
        limit: int | None = None,
    ) -> Iterator[Entry]:
        """Iterates over the entries whose keys start with a string, or with a tuple's elements.

        The options are those of `range`.
        """
        return self._iterate(self._starting_with("with_prefix", prefix), reverse, offset, limit)

    def count(self, start: Key | None = None, stop: Key | None = None) -> int:
        """Counts the entries that `range(start, stop)` yields, without visiting them."""
        return len(self._between("count", start, stop))

    def count_with_prefix(self, prefix: str | Sequence[Scalar]) -> int:
        """Counts the entries that `with_prefix(prefix)` yields, without visiting them."""
        return len(self._starting_with("count_with_prefix", prefix))

    def floor(self, key: Key) -> Entry | None:
        """Returns the entry with the greatest key that is at most `key`, or None.

        Only keys of the same kind count: tuples, strings, numbers, or NaN.
        """
        position = self._search("floor", key, operator.gt) - 1
        return self._entry_at(position) if self._has_kind(position, key) else None

    def ceiling(self, key: Key) -> Entry | None:
        """Returns the entry with the least key of the same kind that is at least `key`, or None."""
        position = self._search("ceiling", key, operator.ge)
        return self._entry_at(position) if self._has_kind(position, key) else None

    def _between(self, method: str, start: Key | None, stop: Key | None) -> Sequence[int]:
        """Returns the positions of the keys with `start <= key < stop`."""
        self._check_sorted(method)
        if isinstance(start, float) and start == float("-inf"):
            start = None
        first = 0 if start is None else self._search(method, start, operator.ge)
        end = len(self) if stop is None else self._search(method, stop, operator.ge)
        for bound, at in ((start, first), (stop, end)):
            # Keys of one kind are adjacent.
            if not (bound is None or self._has_kind(at, bound) or self._has_kind(at - 1, bound)):
                return ()
        return range(first, end)

    def _starting_with(self, method: str, prefix: object) -> Sequence[int]:
        """Returns the positions of the keys that start with `prefix`."""
        start = key_of(prefix)
        if not isinstance(start, (str, tuple)):
            what = "the prefix must be a string, or a tuple of strings and numbers"
            raise InvalidArgumentError(f"{what}, got {type(prefix).__name__}")
        first = self._search(method, start, operator.ge)
        order = order_of(start)
        end = self._entries.search(lambda key: order_of(key) > order and not has_prefix(key, start))
        return range(first, end)

    def _iterate(
        self, positions: Sequence[int], reverse: bool, offset: int, limit: int | None
    ) -> Iterator[Entry]:
        for name, value in (("offset", offset), ("limit", 0 if limit is None else limit)):
            if not isinstance(value, (int, np.integer)) or value < 0:
                raise InvalidArgumentError(f"{name} is {value!r}: use an integer of at least 0")
        return map(self._entry_at, positions[:: -1 if reverse else 1][offset:][:limit])

    def _has_kind(self, position: int, bound: object) -> bool:
        """Returns whether there is a key at `position`, and it is of the bound's kind."""
        key = key_of(bound)
        if key is None or not 0 <= position < len(self):
            return False
        return is_same_kind(self._key_at(position), key)

    def _search(self, method: str, bound: object, compare: Callable[[Any, Any], bool]) -> int:
        """Returns the first position at which `compare(key, bound)` holds, or the length."""
        self._check_sorted(method)
        key = key_of(bound)
        if key is None:
            kind = type(bound).__name__
            what = f"{method}() needs a string, a number or a tuple of those"
            raise InvalidArgumentError(f"{what}, got {kind}")
        order = order_of(key)
        return self._entries.search(lambda other: compare(order_of(other), order))

    def _check_sorted(self, method: str) -> None:
        if not self.sorted:
            what = f"{method}() needs a sorted {type(self).__name__}"
            raise InvalidArgumentError(f"{what}: build it with {{ sorted: true }}")


class SharedMap(_Keyed[K, tuple[K, V]], Mapping[K, V]):
    """A read-only mapping in shared memory. Each lookup decodes a new, ordinary value.

    >>> catalog = store.get("catalog")
    >>> catalog["sku-17"]  # decodes this record only
    >>> catalog.get_in("sku-17", "price", "net")  # decodes this field only
    """

    def __getitem__(self, key: K) -> V:
        value = self.get_in(key, default=MISSING)
        if value is MISSING:
            raise KeyError(key)
        return value

    def get_in(self, key: object, *path: object, default: Any = None) -> Any:
        """Decodes only `self[key][a][b]` for the path `a, b`, or returns `default`."""
        place = self._entries.find(key)
        return default if place is None else self._part(key, place, path, default)

    def items(self) -> ItemsView[K, V]:
        return _Items(self)

    def values(self) -> ValuesView[V]:
        return _Values(self)

    def _entry_at(self, position: int) -> tuple[Any, V]:
        key, place = self._entries.key_at(position)
        return key, self._entries.read(key, place)[0]


class _Items(ItemsView[K, V]):
    """Reads the entries by position, where the base class would look up each key."""

    _mapping: SharedMap[K, V]

    def __iter__(self) -> Iterator[tuple[K, V]]:
        return map(self._mapping._entry_at, range(len(self)))


class _Values(ValuesView[V]):
    _mapping: SharedMap[Any, V]

    def __iter__(self) -> Iterator[V]:
        return (value for _, value in self._mapping.items())

    def __contains__(self, value: object) -> bool:
        return any(each is value or each == value for each in self)


class SharedSet(_Keyed[K, K], Set[K]):
    """A read-only set in shared memory. Operators such as `&` and `|` return a `set`.

    >>> "example.com" in store.get("blocked")
    """

    def _entry_at(self, position: int) -> K:
        return self._key_at(position)

    @classmethod
    def _from_iterable(cls, members: Iterable[V]) -> set[V]:
        return set(members)


class SharedList(SharedCollection, Sequence[V]):
    """A read-only sequence in shared memory. A slice is a `list`.

    >>> orders = store.get("orders")
    >>> orders[-1]  # decodes this record only
    >>> sum(orders.column("price"))  # decodes this field of each record
    """

    @overload
    def __getitem__(self, index: int) -> V: ...

    @overload
    def __getitem__(self, index: slice) -> list[V]: ...

    def __getitem__(self, index: int | slice) -> V | list[V]:
        if isinstance(index, slice):
            return [self.get_in(position) for position in range(len(self))[index]]
        value = self.get_in(operator.index(index), default=MISSING)
        if value is MISSING:
            raise IndexError("SharedList index out of range")
        return value

    def __iter__(self) -> Iterator[V]:
        return self.column()

    def __eq__(self, other: object) -> bool:
        if not isinstance(other, (SharedList, list)):
            return NotImplemented
        return self is other or (len(self) == len(other) and all(map(operator.eq, self, other)))

    def get_in(self, index: object, *path: object, default: Any = None) -> Any:
        """Decodes only `self[index][a][b]` for the path `a, b`, or returns `default`."""
        position = position_of(index, len(self))
        if position is None:
            return default
        return self._part(position, self._entries.element_at(position), path, default)

    def column(self, *path: object, default: Any = None) -> Iterator[Any]:
        """Iterates over one part of every element, as `get_in` returns it."""
        return (self.get_in(position, *path, default=default) for position in range(len(self)))


def _child(value: object, step: Any) -> Any:
    """Takes one step of a path through a value that is already decoded."""
    if isinstance(value, dict):
        return value.get(step, MISSING) if isinstance(step, Hashable) else MISSING
    if isinstance(value, (list, memoryview)) or (isinstance(value, np.ndarray) and value.ndim > 0):
        position = position_of(step, len(value))
        return MISSING if position is None else value[position]
    return MISSING


CLASSES = {(kind.__name__, MODULE): kind for kind in (SharedList, SharedMap, SharedSet)}
"""The classes, by the name and module that a message has for them."""


def open_collection(
    kind: type[SharedCollection], read_message: ReadMessage, layout: object
) -> SharedCollection:
    return kind(Entries(layout, kind is not SharedList, read_message))


def layout_of(collection: SharedCollection) -> dict[str, Any]:
    return collection._entries.layout
