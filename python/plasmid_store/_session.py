"""A native store handle, and the buffer through which calls exchange arguments and results."""

from __future__ import annotations

import ctypes
import functools
import gc
import os
import re
import struct
import time
import warnings
from collections.abc import Callable, Iterable, Iterator
from itertools import repeat, starmap
from operator import itemgetter
from typing import Any, Optional

from . import errors
from ._finalizer import Finalizer, hide_from_collector
from ._library import (
    COPIED_IN_USE,
    DATA_BYTES,
    EXCHANGE_BYTES,
    EXCHANGE_DATA,
    EXCHANGE_HEADER,
    EXCHANGE_NAME,
    NAME_BYTES,
    OPTIONS_UNMET,
    Options,
    Stats,
    core,
    details,
    drop,
    release,
)

REF_TEXT = re.compile(
    r"plasmid:([0-9a-f]{32})@([0-9]{1,10})(?:/[0-9a-f]{16})?"
    r"(?:!([0-9]{1,10})\.([0-9a-f]{8})([0-9a-f]{8}))?"
)

NOT_FOUND = -2
TIMED_OUT = -3
NOT_SEALED = -6
FREED = -9
LOST = -10
STORE_FULL = -11
TABLE_FULL = -12
NO_SPACE = -20
LARGE = -30
SPILLED = -31
SPILL_LIMIT = -32
SPILL = -33
NO_VIEW = -36
CONFLICT = -40
OUT_OF_SPACE = (STORE_FULL, TABLE_FULL, NO_SPACE, SPILL_LIMIT)

SLICE_MS = 100
"""Maximum wait per native call, because Python cannot run signal handlers during one."""

# The core sets no error message for these codes, so the thread's last message would be stale.
_WITHOUT_DETAIL = {NOT_FOUND, TIMED_OUT, NOT_SEALED, FREED, LOST}


_RELEASE, _NULL = repeat(release), repeat(None)

Contexts = Callable[["Session", int], Iterable[int]]
"""A function that lists the leases, handles or drafts that a native call acquired, given the call's
result. Each is a release context: the number that plasmid_release takes to release it.
"""

Condition = Optional[tuple[int, ...]]
"""The arguments of plasmid_put_if after the store, or None for an unconditional put."""


def failure(
    code: int, store: str | None = None, object: str | None = None, cause: str | None = None
) -> errors.StoreError:
    """Builds the exception for an error code. `cause` defaults to the core's last message."""
    what = cause or _cause(code, next(details))
    name = core.error_name(code).decode()
    if name == "LOCK_TIMEOUT":
        core.detail()  # until this call, the core does not wait for that lock again
    return errors.BY_CODE.get(f"ERR_PLASMID_{name}", errors.SystemError)(what, store, object)


def _cause(code: int, detail: bytes) -> str:
    is_useful = detail and code not in _WITHOUT_DETAIL
    return (detail if is_useful else core.error_message(code)).decode(errors="replace")


Opening = tuple[int, bytes, ctypes.c_void_p, Finalizer]
"""plasmid_open's result code, its error detail, the store's address, and the store's finalizer."""


def open_into(openings: list[Opening], directory: str, name: str, options: Options) -> None:
    """Opens a store and appends the outcome to `openings`, with no signal handler in between."""
    at = ctypes.c_void_p()
    # When `dropper` is freed, it calls plasmid_drop, which closes and frees the store. `filter`
    # skips that call if the open failed and left `at` null.
    dropper = Finalizer(list, map(drop, [None], filter(None, [at])))
    hide_from_collector(dropper)
    codes = map(core.open, [os.fsencode(directory)], [name.encode()], [options], [at])
    openings.extend(zip(codes, details, [at], [dropper]))


def open_session(directory: str, name: str, options: Options) -> Session:
    openings: list[Opening] = []
    open_into(openings, directory, name, options)
    return Session(name, openings.pop())


class Session:
    """A native handle to a store, which serves one call at a time.

    The core closes the handle when the thread that opened it exits.
    """

    def __init__(self, name: str, opening: Opening) -> None:
        code, detail, at, self._dropper = opening
        if code < 0:
            raise failure(code, name, cause=_cause(code, detail))
        if code & OPTIONS_UNMET:
            what = (
                f'the store "{name}" already exists, and cannot adopt all options: '
                f"{detail.decode(errors='replace')}. State the same options in every process that "
                "may be the first to open it"
            )
            warnings.warn(errors.PlasmidWarning(what, "PLASMID_NOT_ADOPTED"), stacklevel=4)
        if code & COPIED_IN_USE:
            what = (
                f'the store "{name}" is a copy, made while a process had the store open or after '
                "one was killed. If other processes changed it at that time, its objects may have "
                "wrong values. Copy a store with `plasmid save`, or after all its processes have "
                "closed it"
            )
            warnings.warn(errors.PlasmidWarning(what, "PLASMID_COPIED_IN_USE"), stacklevel=4)
        self.at = self._as_parameter_ = at.value
        self.name = name
        self.client: int = core.context(at, 0)
        """Added to a token to form its release context.

        It also identifies the store: all of this process's sessions on one store share the value.
        """
        self.holds: list[Finalizer] = []
        """The leases, handles and drafts that the current call has acquired, in order."""
        self.is_unsettled = False
        self._results: list[tuple[int, bytes]] = []
        self._last = (0, b"")
        self._contexts_of: Contexts | None = None
        self._unclaimed: Iterator[int] = iter(())
        exchange = (ctypes.c_ubyte * EXCHANGE_BYTES).from_address(core.exchange_of(self.at))
        self._memory = memoryview(exchange).cast("B")

    def acquire(
        self,
        contexts_of: Contexts,
        function: Callable[..., int],
        *arguments: Any,
        condition: Condition = None,
    ) -> int:
        """Calls the core, adds the resources it acquired to `holds`, and returns its result."""
        calls: Iterable[tuple[Any, ...]] = ((self.at, *arguments),)
        if condition is not None:
            # Part of the same step, or an interrupt could leave the condition to another put.
            calls = map(itemgetter(1), zip(starmap(core.put_if, ((self.at, *condition),)), calls))
        self.is_unsettled = True
        self._contexts_of = contexts_of
        # Make the call and record its result and error message in a single C-level step. An
        # interrupt then cannot lose the result, and a nested call cannot overwrite the message.
        self._results.extend(zip(starmap(function, calls), details))
        self._claim(contexts_of)
        return self._last[0]

    def _claim(self, contexts_of: Contexts) -> None:
        """Adds a finalizer to `holds` for each resource that the last call acquired.

        Each is added exactly once, even if this method is interrupted and called again.
        """
        if self._results:
            code, _ = self._last = self._results[0]
            self._unclaimed = iter(contexts_of(self, code) if code >= 0 else ())
            self._results.clear()
        self.holds.extend(map(Finalizer, _RELEASE, _NULL, self._unclaimed))
        self._contexts_of = None

    def settle(self) -> None:
        """Releases the call's leases, handles and drafts, except those that a ref or array owns."""
        if self._contexts_of is not None:
            self._claim(self._contexts_of)
        self.holds.clear()
        self._last = (0, b"")
        self.is_unsettled = False

    def token(self, token: int) -> tuple[int, ...]:
        """For `acquire`: converts a call's token, if any, to the argument for plasmid_release."""
        return (self.client + token,) if token else ()

    def nothing(self, _: int) -> tuple[()]:
        """For `acquire`: lists nothing to release, for calls that take no lease or handle."""
        return ()

    def close(self) -> None:
        self.settle()
        core.close(self.at)

    def cause(self, code: int) -> str:
        """Describes a negative code that the last call returned."""
        return _cause(code, self._last[1] if code == self._last[0] else next(details))

    def failure(self, code: int, object: str | None = None) -> errors.StoreError:
        return failure(code, self.name, object, self.cause(code))

    def check(self, code: int, object: str | None = None) -> int:
        """Raises the error for a negative code, and returns any other code."""
        if code < 0:
            raise self.failure(code, object)
        return code

    def stats(self) -> Stats:
        stats = Stats()
        self.check(core.stats_of(self.at, stats))
        return stats

    def collect_garbage(self) -> None:
        """Releases what only reference cycles hold, for a writer that waits for space."""
        if os.environ.get("PLASMID_GC") != "never":
            start = time.monotonic()
            gc.collect()
            core.count_collection(self.at, 1, int((time.monotonic() - start) * 1e6))
        core.drain(self.at)

    def serve_request(self) -> None:
        """Collects garbage if a writer in another process has asked for that."""
        if core.collection_asked(self.at) == 1 and core.collection_hinted(self.at) == 0:
            self.collect_garbage()

    def write_name(self, name: str) -> int:
        """Writes an object name to the exchange buffer, and returns its length in bytes."""
        data = name_bytes(name)
        self._memory[EXCHANGE_NAME : EXCHANGE_NAME + len(data)] = data
        return len(data)

    def write_data(self, data: bytes) -> None:
        self._memory[EXCHANGE_DATA : EXCHANGE_DATA + len(data)] = data

    def data(self, size: int) -> bytes:
        return bytes(self._memory[EXCHANGE_DATA : EXCHANGE_DATA + size])

    def header(self) -> tuple[int, ...]:
        """Unpacks plasmid_exchange's leading fields. The first five are a ref's slot and id."""
        return struct.unpack_from(EXCHANGE_HEADER, self._memory)

    def ref(self) -> tuple[int, ...]:
        """The ref of the object that the last call created or found."""
        return struct.unpack_from("<5I", self._memory)

    def fits(self, size: int) -> bool:
        return size <= DATA_BYTES


@functools.lru_cache(1024)
def name_bytes(name: Any) -> bytes:
    """Validates and encodes an object name: 1 to 512 bytes of UTF-8, and not a ref string."""
    if not isinstance(name, str):
        raise errors.BadNameError(f"an object name must be a string, got {type(name).__name__}")
    try:
        data = name.encode()
    except UnicodeEncodeError:
        raise errors.BadNameError(f"the name {name!r:.80} has a lone surrogate") from None
    if not 0 < len(data) <= NAME_BYTES:
        raise errors.BadNameError(f"the name {name!r:.80} has {len(data)} bytes, not 1 to 512")
    if is_ref_text(name):
        raise errors.BadNameError(f"{name!r:.80} is a ref string, which cannot be used as a name")
    return data


def is_ref_text(text: object) -> bool:
    """Returns whether this is a ref string. Such a string is never treated as a name."""
    return isinstance(text, str) and REF_TEXT.fullmatch(text) is not None
