"""A pool of sessions, so that a Store supports concurrent and re-entrant calls."""

from __future__ import annotations

import _thread
import os
import queue
from collections import deque
from collections.abc import Callable
from itertools import repeat, starmap
from typing import Any, TypeVar

from ._finalizer import Finalizer
from ._library import OPEN_EXISTING, OPEN_SEPARATE_READS, Options
from ._session import Opening, Session, open_into
from .errors import ForkedError, StoreClosedError, StoreDestroyedError, StoreNotFoundError

T = TypeVar("T")


class Pool:
    """Lends each call a session of its own, and opens another one when all are in use.

    A signal handler or finalizer can call the Store in the middle of another call. If they shared
    one locked session, the nested call would deadlock or overwrite the outer call's exchange
    buffer. An interrupt could also leave the lock held.
    """

    def __init__(self, first: Session, directory: str) -> None:
        self.closed = False
        self._directory = directory
        self.name = first.name
        self._client = first.client
        self._forks = _forks
        self._idle = deque([first])
        self._openings: list[Opening] = []
        # `next(self._loans)` pops an idle session and wraps it in a loan, a Finalizer that puts it
        # back when dropped. Both steps run in C, so no signal handler can come between them.
        sessions = starmap(self._idle.popleft, repeat(()))
        self._loans = map(Finalizer, repeat(self._idle.append), sessions)

    def run(self, work: Callable[..., T], *arguments: object) -> T:
        """Borrows a session, and returns the result of `work(session, *arguments)`."""
        if self._forks != _forks:
            raise ForkedError("a forked child cannot use the store of its parent", self.name)
        loan = None
        try:
            while loan is None:
                loan = self._borrow() if self._idle else self._grow()
            session: Session = loan.args[0]
            if self.closed:
                raise self._closed_error()
            if session.is_unsettled:  # an interrupt cut short an earlier call's cleanup
                session.settle()
            result = work(session, *arguments)
            if session.is_unsettled:
                session.settle()
            return result
        except BaseException:
            if loan is not None:
                loan.args[0].settle()
            raise
        finally:
            del loan  # otherwise a traceback would keep the loan alive
            if self.closed:
                self.close()

    def close(self) -> None:
        """Closes the idle sessions. Calls in progress finish, and then close their own."""
        self.closed = True
        if self._forks != _forks:
            return
        self._openings.clear()
        try:
            for _ in range(len(self._idle)):
                loan = self._borrow()
                if loan is not None:
                    loan.args[0].close()
                loan = None
        finally:
            loan = None

    def _borrow(self) -> Finalizer | None:
        try:
            return next(self._loans)
        except IndexError:  # another call took the last session
            return None

    def _grow(self) -> None:
        """Opens another session and adds it to the idle ones. A concurrent call may take it."""
        if self.closed:
            raise self._closed_error()
        # If an interrupted call has already opened a session, use that one. Otherwise a timer that
        # fires faster than an open completes would livelock: each signal handler that uses the
        # Store would start another open, and be interrupted by the next signal.
        if not self._openings:
            options = Options(flags=OPEN_EXISTING | OPEN_SEPARATE_READS)
            in_persistent_thread(
                lambda: open_into(self._openings, self._directory, self.name, options)
            )
        try:
            session = Session(self.name, self._openings.pop())
        except IndexError:
            return
        except StoreNotFoundError:
            session = None
        # The store may have been destroyed, and another one created under the same name.
        if session is None or session.client != self._client:
            raise StoreDestroyedError("the store was destroyed", self.name)
        self._idle.append(session)

    def _closed_error(self) -> StoreClosedError:
        return StoreClosedError("the store was closed in this process", self.name)


_Request = tuple[Callable[[], Any], "queue.SimpleQueue[Any]"]

_requests: queue.SimpleQueue[_Request] = queue.SimpleQueue()
_opener_threads: set[int] = set()
"""Ids of the threads that serve `_requests`. A race can start a second one, which is harmless."""

_forks = 0
"""Incremented in each forked child, so that a Store can detect use after a fork."""


def _reset_after_fork() -> None:
    global _requests, _opener_threads, _forks
    _requests, _opener_threads = queue.SimpleQueue(), set()
    _forks += 1


os.register_at_fork(after_in_child=_reset_after_fork)


def _serve() -> None:
    while True:
        work, reply = _requests.get()
        try:
            reply.put((work(), None))
        except BaseException as error:  # the caller raises it
            reply.put((None, error))
        del work, reply


def in_persistent_thread(work: Callable[[], T]) -> T:
    """Runs `work` on a thread that never exits, and returns its result.

    Sessions are opened this way, because the core closes them when the opening thread exits.
    """
    is_main = _thread.get_native_id() == os.getpid()
    # Start the helper thread before it is needed, because Python 3.12 starts no threads once the
    # main script has finished.
    if not _opener_threads:
        try:
            _opener_threads.add(_thread.start_new_thread(_serve, ()))
        except RuntimeError:
            if not is_main:
                raise
    if is_main or _thread.get_ident() in _opener_threads:
        return work()
    reply: queue.SimpleQueue[Any] = queue.SimpleQueue()
    _requests.put((work, reply))
    result, error = reply.get()
    if error is not None:
        raise error
    return result
