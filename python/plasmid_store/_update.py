"""Updates a name atomically. See src/store/update/ for the same protocol in TypeScript."""

from __future__ import annotations

import copy
import inspect
import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import numpy as np

from ._arrow import Stream
from ._encoder import Encoder
from ._library import IF_BOUND, IF_UPDATE, ITEM_REPLACE, core
from ._pool import Pool
from ._read import Contents, read
from ._ref import ObjectRef, RefOwner
from ._session import Session
from ._write import put
from .errors import InvalidArgumentError, PlasmidError, TimedOutError
from .types import undefined

# These match TURN_MS and UPDATE_RETRY_MS in src/store/timeouts.ts, which explains them.
_BRIEF_S, _SLACK_S, _POLL_MS = 0.005, 0.05, 10
_RETRY_S, _MAX_LOST_TURNS = 3.0, 10

_UNBOUND = (0, 0, 0, 0, 0)


@dataclass
class Update:
    """One call of `Store.update`. If it collides with another, it queues for a turn."""

    _store: RefOwner
    _pool: Pool
    _name: str
    _pin_flag: int
    _full_timeout: float
    _new_encoder: Callable[[], Encoder]
    _decode: Callable[[Contents], Any]
    _ticket: int = 0
    _longest: float = 0.0

    def run(self, change: Callable[[Any], Any], default: Any) -> Any:
        pool = self._pool
        wasted, lost_turns = 0.0, 0
        consumed: dict[int, tuple[object, Stream]] = {}
        try:
            while wasted < _RETRY_S or lost_turns < _MAX_LOST_TURNS:
                pool.run(self._wait, wasted > 0)
                begin = time.monotonic()
                contents, owner = pool.run(self._read)
                old = _fresh(default) if contents is None else self._decode(contents)
                value = self._checked(change(old))
                del contents, old  # their arrays would keep the old version from being spilled
                encoder = self._new_encoder()
                encoder.consumed = consumed
                stored = pool.run(self._put, encoder, encoder.encode(value), owner)
                if stored is not None:
                    return (
                        self._read_back(stored, value) if encoder.buffers or encoder.refs else value
                    )
                took = time.monotonic() - begin
                self._longest = max(self._longest, took)
                wasted += took
                lost_turns += self._ticket != 0
        finally:
            if self._ticket and not pool.closed:
                pool.run(lambda session: core.turn_end(session.at, self._ticket))
        raise TimedOutError(
            "the name changed during every attempt to update it: don't write to it from within "
            "the function, and let the other writers use update instead of put",
            pool.name,
            repr(self._name),
        )

    def _checked(self, value: Any) -> Any:
        if value is None or value is undefined:
            what = f"{value}: return the new or the old value. To store {value}, use put"
        elif inspect.isawaitable(value):
            what = "an awaitable: pass a plain one"
            if inspect.iscoroutine(value):
                value.close()
        else:
            return value
        raise InvalidArgumentError(
            f"the function of an update returned {what}", self._pool.name, repr(self._name)
        )

    def _wait(self, session: Session, has_lost: bool) -> None:
        """Blocks until an attempt may begin."""
        if not has_lost and self._is_next(session, 0):
            return
        self._ticket = self._ticket or session.check(core.turn_ticket(session.at))
        while not self._is_next(session, _POLL_MS):
            session.serve_request()  # the update whose turn it is may be waiting for space

    def _is_next(self, session: Session, block_ms: int) -> bool:
        hold_ms = math.ceil(1000 * (2 * self._longest + _SLACK_S if self._longest else _BRIEF_S))
        size = session.write_name(self._name)
        return session.check(core.turn_wait(session.at, size, self._ticket, hold_ms, block_ms)) == 1

    def _read(self, session: Session) -> tuple[Contents | None, tuple[int, ...]]:
        contents = read(session, self._name, self._store)
        return contents, _UNBOUND if contents is None else session.ref()

    def _put(
        self, session: Session, encoder: Encoder, message: bytes, owner: tuple[int, ...]
    ) -> ObjectRef | None:
        """Returns None if the name has changed, or another update's turn has begun."""
        if not self._is_next(session, 0):
            return None
        condition = (0, 0, 0, IF_UPDATE | (0 if owner is _UNBOUND else IF_BOUND), *owner)
        flags, timeout = self._pin_flag | ITEM_REPLACE, self._full_timeout
        # A Stream is written into a draft, whose allocation could evict the previous version.
        if Stream in map(type, encoder.buffers):
            session.acquire(Session.token, core.retain, *owner)
        words = put(session, encoder, message, self._name, flags, timeout, condition)
        if not words:
            return None
        return ObjectRef(words, self._store, session.holds[-1] if session.holds else None)

    def _read_back(self, ref: ObjectRef, value: Any) -> Any:
        """Returns the stored value. The update has happened, so a failure must not be reported."""
        try:
            contents = self._pool.run(read, ref, self._store)
            return value if contents is None else self._decode(contents)
        except PlasmidError:
            return value


def _fresh(default: Any) -> Any:
    """The function may modify its argument, and the next attempt must not see that."""
    is_mutable = isinstance(default, (list, dict, set, tuple, bytearray, np.ndarray))
    return copy.deepcopy(default) if is_mutable else default
