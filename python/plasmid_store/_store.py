"""The store: put, get, names, refs and pins."""

from __future__ import annotations

import math
import os
import time
from collections.abc import Callable, Iterable
from numbers import Real
from types import TracebackType
from typing import Any, Literal, Union

from ._directory import default_capacity, directory_of, parse_size
from ._encoder import Encoder
from ._envelope import Part
from ._library import (
    ITEM_PIN,
    ITEM_PIN_NAME,
    ITEM_REPLACE,
    ITEM_TRANSIENT,
    OPEN_DEFAULT_CAPACITY,
    OPEN_EXISTING,
    OPEN_EXPLICIT,
    OPEN_LAST_CLOSE,
    OPEN_SEPARATE_READS,
    OPEN_WARN,
    Options,
    Stats,
    core,
)
from ._parts import assemble
from ._pool import Pool, in_persistent_thread
from ._read import Contents, read
from ._ref import ObjectRef, parse
from ._session import (
    FREED,
    LOST,
    NOT_FOUND,
    NOT_SEALED,
    Contexts,
    Session,
    failure,
    is_ref_text,
    open_session,
)
from ._update import Update
from ._waiter import Waiter
from ._write import put
from .errors import (
    BadNameError,
    InvalidArgumentError,
    StoreNotFoundError,
    TimedOutError,
)

Target = Union[str, ObjectRef]
"""Identifies an object: a ref, a ref string, or a name that is bound to the object."""

_GET_TIMEOUT_S = 60.0


class _Unstated(str):
    """A default argument that can be told from the same string passed by a caller."""


_UNSTATED_LIFETIME: Any = _Unstated("explicit")


class Store:
    """A store of immutable objects in shared memory. The user's other processes open it by name.

    A Store is thread-safe, and can be used from signal handlers and finalizers. A forked child
    must open the store again.

    >>> with Store.open("features", capacity="1GiB") as store:
    ...     ref = store.put({"id": 7, "rows": numpy.zeros(1_000_000)}, name="latest")
    ...     rows = store.get("latest")["rows"]  # read-only, and not copied
    """

    def __init__(self, session: Session, directory: str, full_timeout: float) -> None:
        """Internal. Use `Store.open`."""
        self.name = session.name
        self._pool = Pool(session, directory)
        self._directory = directory
        self._full_timeout = full_timeout

    @classmethod
    def open(
        cls,
        name: str,
        *,
        capacity: int | str | None = None,
        directory: str | os.PathLike[str] | None = None,
        must_exist: bool = False,
        lifetime: Literal["explicit", "last-close"] = _UNSTATED_LIFETIME,
        max_objects: int = 0,
        max_clients: int = 0,
        full_timeout: float = 0.1,
    ) -> Store:
        """Opens the named store, creating it if it does not exist.

        An existing store adopts the capacity, lifetime and limits that nobody has chosen yet.

        capacity: bytes, or a string like "2GiB". Defaults to the existing store's capacity, or for
            a new store to the smallest of 1 GiB, half the file system, and half the memory.
        directory: defaults to PLASMID_DIRECTORY, or this user's directory in /dev/shm.
        must_exist: raise StoreNotFoundError instead of creating the store.
        lifetime: with "last-close", the store is destroyed when the last process closes it.
        max_objects, max_clients: limits of the store; 0 selects the defaults.
        full_timeout: seconds that a put may wait for space.
        """
        _check_store_name(name)
        if lifetime not in ("explicit", "last-close"):
            raise InvalidArgumentError(f'lifetime is {lifetime!r}, not "explicit" or "last-close"')
        if not full_timeout >= 0:
            raise InvalidArgumentError(f"full_timeout is {full_timeout}: pass seconds", name)
        size = 0 if capacity is None else parse_size(capacity)
        if size == 0 and capacity is not None:
            raise InvalidArgumentError("capacity is 0: pass a size, or None for the default", name)
        # Check the ranges here, because ctypes would silently truncate values that are too large.
        limits = (
            ("capacity", size, 64),
            ("max_objects", max_objects, 32),
            ("max_clients", max_clients, 32),
        )
        for option, number, bits in limits:
            if not 0 <= number < 2**bits:
                raise InvalidArgumentError(f"{option} is {number}, which is out of range", name)
        path = directory_of(directory)
        is_stated = lifetime is not _UNSTATED_LIFETIME
        options = Options(
            capacity=size,
            max_objects=max_objects,
            max_clients=max_clients,
            flags=OPEN_WARN
            | OPEN_SEPARATE_READS  # some functions, such as np.add.at, write to read-only arrays
            | (OPEN_EXISTING if must_exist else 0)
            | (OPEN_LAST_CLOSE if lifetime == "last-close" else 0)
            | (OPEN_EXPLICIT if lifetime == "explicit" and is_stated else 0)
            | (OPEN_DEFAULT_CAPACITY if capacity is None else 0),
        )
        accepts_any_capacity = capacity is None and not must_exist
        session = in_persistent_thread(
            lambda: (_open_any if accepts_any_capacity else open_session)(path, name, options)
        )
        return cls(session, path, full_timeout)

    @staticmethod
    def destroy(name: str, *, directory: str | os.PathLike[str] | None = None) -> None:
        """Destroys the store for all processes. Arrays that were already read stay valid."""
        _check_store_name(name)
        code = core.destroy(os.fsencode(directory_of(directory)), name.encode())
        if code < 0:
            raise failure(code, name)

    @property
    def closed(self) -> bool:
        return self._pool.closed

    # ---- put ----------------------------------------------------------------------------------

    def put(
        self,
        value: object,
        *,
        name: str | None = None,
        replace: bool = False,
        pin: bool | Literal["name"] | None = None,
    ) -> ObjectRef:
        """Stores a value and returns its ref. Large arrays and tables are copied only once.

        name: a name to bind to the object.
        replace: rebind the name if it is already taken.
        pin: by default, a named object stays until it is freed or replaced ("name"), and an unnamed
            one while a ref, array, pin or container holds it. False: it stays after that too, but a
            full store evicts it. True: it stays until `unpin` or `free`.

        Raises StoreFullError, NameTakenError, or EncodeError with the path of the unsupported
        value.
        """
        if replace not in (True, False, None):
            raise InvalidArgumentError(f"replace is {replace!r:.80}, not True or False", self.name)
        flags = _pin_flag(pin, name, self.name) | (ITEM_REPLACE if replace else 0)
        encoder = self._encoder()
        message = encoder.encode(value)
        return self._pool.run(self._put, encoder, message, name, flags)

    def _encoder(self) -> Encoder:
        return Encoder(lambda part: self._pool.run(self._retain_part, part))

    def _retain_part(self, session: Session, part: Part) -> ObjectRef | None:
        if session.acquire(Session.token, core.retain, *part.words) < 0:
            return None
        ref = ObjectRef(session.ref(), self, session.holds[-1])
        # The copy of another node's part may have been evicted, and that node may be gone by now.
        return ref if core.state(session.at, *ref.words) == 0 else None

    def _put(
        self, session: Session, encoder: Encoder, message: bytes, name: str | None, flags: int
    ) -> ObjectRef:
        words = put(session, encoder, message, name, flags, self._full_timeout)
        return ObjectRef(words, self, session.holds[-1])

    def update(
        self,
        name: str,
        change: Callable[[Any], Any],
        *,
        default: Any = None,
        pin: bool | Literal["name"] | None = None,
    ) -> Any:
        """Atomically replaces the name's value with `change(value)`, and returns the stored value.

        `change` runs again if another writer got there first, so it should have no side effects. If
        it raises an exception, nothing changes.

        default: the argument of `change` if the name is unbound.
        pin: as for `put`, except that the name keeps a counted pin that it has.

        Raises the errors of `put` and `peek`; InvalidArgumentError if `change` returns None;
        TimedOutError if plain puts keep conflicting for 3 seconds.
        """
        if not callable(change):
            raise InvalidArgumentError(f"change is {change!r:.80}, not a function", self.name)
        update = Update(
            self,
            self._pool,
            name,
            _pin_flag(pin, name, self.name),
            self._full_timeout,
            self._encoder,
            self._decode,
        )
        return update.run(change, default)

    # ---- get ----------------------------------------------------------------------------------

    def get(self, target: Target, timeout: float | None = _GET_TIMEOUT_S) -> Any:
        """Returns the target's value, waiting until the object is sealed or the name is bound.

        timeout: maximum wait in seconds; None waits indefinitely.

        Arrays, tables and collections are read-only views of shared memory. They keep the object
        alive, even after `close`.

        Raises TimedOutError, FreedError, ObjectLostError, or DecodeError if the value has no Python
        equivalent.
        """
        target = self._resolve(target)
        begin = time.monotonic()
        deadline = _deadline(timeout, begin)
        contents = self._read(target) or self._await(target, deadline)
        return self._assemble(contents, timeout, begin)

    def peek(self, target: Target, default: Any = None) -> Any:
        """Returns the value if it is available now, otherwise `default`. Never waits for it.

        Like `get`, it restores or fetches the parts of a collection.
        """
        contents = self._read(self._resolve(target))
        return default if contents is None else self._decode(contents)

    def _decode(self, contents: Contents) -> Any:
        return self._assemble(contents, _GET_TIMEOUT_S, time.monotonic())

    def _assemble(self, contents: Contents, timeout: float | None, begin: float) -> Any:
        """Decodes an object, waiting for its parts on other nodes."""
        return assemble(
            contents, lambda ref: self._read(ref) or self._await(ref, _deadline(timeout, begin))
        )

    def _resolve(self, target: Target) -> Target:
        """Parses a ref string into a ref, and returns any other valid target unchanged."""
        if isinstance(target, str):
            return self.parse(target) if is_ref_text(target) else target
        _words(target)
        return target

    def _await(self, target: Target, deadline: float) -> Contents:
        with Waiter(self._directory, self.name) as waiter:
            while True:
                is_ready = waiter.watch(_watched(target))
                contents = self._read(target)
                if contents is not None:
                    return contents
                if time.monotonic() >= deadline:
                    raise TimedOutError(
                        "the object did not arrive in time", self.name, _text(target)
                    )
                if not is_ready:
                    waiter.sleep(deadline)

    def _read(self, target: Target) -> Contents | None:
        return self._pool.run(read, target, self)

    # ---- wait, names and pins -----------------------------------------------------------------

    def wait(
        self, targets: Iterable[Target], *, count: int | None = None, timeout: float | None = None
    ) -> tuple[list[Target], list[Target]]:
        """Waits until `count` of the targets (default: all) are ready, or `timeout` seconds pass.

        A target is ready if `get` would not block: it is sealed, bound, or permanently gone.
        Returns two lists: the ready targets and the pending ones.
        """
        if isinstance(targets, str):
            raise InvalidArgumentError(f"targets is {targets!r:.80}: pass a list", self.name)
        wanted = list(targets)
        needed = len(wanted) if count is None else count
        if not 0 <= needed <= len(wanted):
            raise InvalidArgumentError(f"count is {count} of {len(wanted)} targets", self.name)
        deadline = _deadline(timeout, time.monotonic())
        resolved = [_parsed(target, self) for target in wanted]
        ready = [self._is_ready(target) for target in resolved]
        if sum(ready) < needed and time.monotonic() < deadline:
            with Waiter(self._directory, self.name) as waiter:
                while sum(ready) < needed and time.monotonic() < deadline:
                    watched = [
                        is_ready or waiter.watch(_watched(target))
                        for target, is_ready in zip(resolved, ready)
                    ]
                    if sum(watched) < needed:
                        waiter.sleep(deadline)
                    ready = [
                        is_ready or self._is_ready(target)
                        for target, is_ready in zip(resolved, ready)
                    ]
        return (
            [target for target, is_ready in zip(wanted, ready) if is_ready],
            [target for target, is_ready in zip(wanted, ready) if not is_ready],
        )

    def _is_ready(self, target: Target) -> bool:
        return self._state(target) not in (NOT_FOUND, NOT_SEALED)

    def _state(self, target: Target) -> int:
        """Returns 0 if the object is available, otherwise the error code that says why not."""
        return self._pool.run(_state, _parsed(target, self))

    def exists(self, target: Target) -> bool:
        """Returns whether the object is sealed and still stored, or whether the name is bound."""
        return self._state(target) == 0

    def __contains__(self, target: Target) -> bool:
        return self.exists(target)

    def find(self, name: str) -> ObjectRef | None:
        """Returns a ref to the object currently bound to the name, or None."""
        return self._pool.run(self._find, name)

    def _find(self, session: Session, name: str) -> ObjectRef | None:
        code = _call(session, _parsed(name, self), core.retain, Session.token)
        if code == NOT_FOUND or (code in (FREED, LOST) and is_ref_text(name)):
            return None
        session.check(code, repr(name))
        return ObjectRef(session.ref(), self, session.holds[-1])

    def parse(self, text: str, *, adopt: bool = False) -> ObjectRef:
        """Returns the ref for a string from `ref.export()` in Python or Bun.

        adopt: also remove the pin that the export added. If several readers try to adopt the same
            string, only one succeeds.
        """
        return self._pool.run(self._parse, text, adopt)

    def _parse(self, session: Session, text: str, adopt: bool) -> ObjectRef:
        words, pin = parse(text)
        call = (core.adopt, *words, *pin) if adopt else (core.retain, *words)
        session.check(session.acquire(Session.token, *call), text)
        return ObjectRef(session.ref(), self, session.holds[-1])

    def pin(self, target: Target) -> None:
        """Pins the object: it stays until `unpin` or `free`, even after this process exits."""
        is_name = isinstance(target, str) and not is_ref_text(target)
        self._change(target, core.pin_named if is_name else core.pin)

    def unpin(self, target: Target) -> None:
        """Removes a pin. Raises NotPinnedError if there is none."""
        self._change(target, core.unpin)

    def touch(self, target: Target) -> None:
        """Marks the object as most recently used, so that it is evicted last."""
        self._change(target, core.touch)

    def free(self, target: Target) -> bool:
        """Frees the object, even if it is referenced or pinned.

        Existing arrays stay valid, and the space is reclaimed when the last one is released.
        Returns False if there was nothing to free.
        """
        return self._change(target, core.free, NOT_FOUND, FREED, LOST)

    def _change(self, target: Target, call: Callable[..., int], *ignored: int) -> bool:
        """Applies `call` to the target. Returns False if it fails with an `ignored` code."""

        def change(session: Session) -> bool:
            code = _call(session, _parsed(target, self), call, Session.nothing)
            return code not in ignored and session.check(code, _text(target)) >= 0

        return self._pool.run(change)

    # ---- the store itself ---------------------------------------------------------------------

    def stats(self) -> dict[str, int]:
        """Returns the store's statistics, such as `capacity`, `used`, `objects` and `leases`."""
        stats = self._pool.run(Session.stats)
        return {name: getattr(stats, name) for name, *_ in Stats._fields_}

    def close(self) -> None:
        """Closes this Store. Closing it again is a no-op.

        Its refs no longer keep their objects alive. Arrays that were already read stay valid.
        """
        self._pool.close()

    def __enter__(self) -> Store:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self.close()

    def __repr__(self) -> str:
        return f"<Store {self.name!r}{' closed' if self.closed else ''}>"

    def __reduce__(self) -> tuple[object, ...]:
        raise TypeError("a Store cannot be pickled: open it by name in the other process")


def _pin_flag(pin: bool | str | None, name: str | None, store: str) -> int:
    if pin is None:
        return ITEM_TRANSIENT if name is None else ITEM_PIN_NAME
    if isinstance(pin, bool):
        return ITEM_PIN | ITEM_TRANSIENT if pin else 0
    if pin == "name" and name is not None:
        return ITEM_PIN_NAME
    raise InvalidArgumentError(f'pin is {pin!r}, not True, False or, with a name, "name"', store)


def _deadline(timeout: float | None, begin: float) -> float:
    if timeout is None:
        return math.inf
    if not isinstance(timeout, (float, int, Real)) or math.isnan(timeout):
        raise InvalidArgumentError(f"the timeout is {timeout!r:.80}: pass seconds, or None")
    return begin + timeout


def _open_any(directory: str, name: str, options: Options) -> Session:
    """Opens the existing store whatever its capacity, or creates one with the default capacity."""
    try:
        return open_session(directory, name, options)  # creates nothing without a capacity
    except StoreNotFoundError:
        options.capacity = default_capacity(directory)
    return open_session(directory, name, options)


def _state(session: Session, target: Target) -> int:
    if isinstance(target, str):
        code = core.find(session.at, session.write_name(target))
    else:
        code = core.state(session.at, *_words(target))
    if code not in (NOT_FOUND, NOT_SEALED, FREED, LOST):
        session.check(code, _text(target))
    return code


def _call(session: Session, target: Target, call: Callable[..., int], contexts_of: Contexts) -> int:
    """Calls the core on the target's object. Retries if a name was rebound in the meantime."""
    if not isinstance(target, str):
        return session.acquire(contexts_of, call, *_words(target))
    while True:
        code = core.find(session.at, session.write_name(target))
        if code >= 0:
            code = session.acquire(contexts_of, call, *session.ref())
        if code not in (FREED, LOST):
            return code


def _words(target: ObjectRef) -> tuple[int, ...]:
    if isinstance(target, ObjectRef):
        return target.words
    raise InvalidArgumentError(f"expected a ref or a name: {target!r:.80}")


def _parsed(target: Target, store: Store) -> Target:
    """Parses a ref string into a ref that does not retain its object; passes other targets on."""
    return ObjectRef(parse(target)[0], store, None) if is_ref_text(target) else target


def _watched(target: Target) -> str | tuple[int, ...]:
    return target if isinstance(target, str) else _words(target)


def _text(target: Target) -> str:
    return repr(target) if isinstance(target, str) else str(target)


def _check_store_name(name: str) -> None:
    if not isinstance(name, str) or "\0" in name:
        raise BadNameError(f"a store name must be a string without NUL, got {name!r:.80}")
