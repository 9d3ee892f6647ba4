"""Waits for objects and names without blocking other threads."""

from __future__ import annotations

import os
import select
import threading
import time
import weakref
from itertools import chain
from types import TracebackType

from ._finalizer import Finalizer
from ._library import EVENT_COLLECT, OPEN_EXISTING, Options, core
from ._session import open_session

_SLICE_S = 1.0
"""The longest single sleep. The core wakes a waiter when an object is ready, so this limit only
determines how soon a waiter notices that its Store was closed.
"""

_NESTED_SLICE_S = 0.005
"""The poll interval for a wait that a signal handler or finalizer starts during another wait.

Such a wait must poll, because the thread's only wake-up socket belongs to the outermost waiter.
"""


class _Thread(threading.local):
    outermost: weakref.ref[Finalizer] | None = None


_thread = _Thread()


class Waiter:
    """Waits for objects and names, using a session of its own.

    An object that wakes the waiter stays in the store until the waiter is closed.
    """

    def __init__(self, directory: str, name: str) -> None:
        session = self._session = open_session(directory, name, Options(flags=OPEN_EXISTING))
        self._poll = select.poll()
        sockets: list[int] = []
        # The cleanup steps, as lazy iterators. They run once: in `__exit__`, or else when the
        # waiter is dropped.
        steps = chain(
            map(core.lookup_done, [session]),
            map(core.wake_fd_close, filter((0).__le__, sockets)),
            map(core.close, [session]),
            map(os.close, filter((0).__le__, sockets)),
        )
        self._close = Finalizer(list, steps)
        self._is_nested = _thread.outermost is not None and _thread.outermost() is not None
        if not self._is_nested:
            _thread.outermost = weakref.ref(self._close)
            sockets.extend(map(core.wake_fd, [session]))
            self._poll.register(session.check(sockets[0]), select.POLLIN)

    def __enter__(self) -> Waiter:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._close()
        if not self._is_nested:
            _thread.outermost = None

    def watch(self, target: str | tuple[int, ...]) -> bool:
        """Returns whether the target is ready. If not, a change to it will wake `sleep`."""
        session = self._session
        if isinstance(target, str):
            return session.check(core.watch_name(session.at, session.write_name(target))) == 0
        return session.check(core.watch(session.at, *target)) == 0

    def sleep(self, deadline: float) -> None:
        """Sleeps until a watched target may be ready or the deadline passes; at most one second."""
        seconds = min(_NESTED_SLICE_S if self._is_nested else _SLICE_S, deadline - time.monotonic())
        for socket, _ in self._poll.poll(max(0, seconds * 1000)):
            os.read(socket, 64)
        if core.events(self._session.at) & EVENT_COLLECT:
            self._session.serve_request()
