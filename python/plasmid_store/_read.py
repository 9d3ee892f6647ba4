"""Copies or leases the contents of an object: its message, buffers and refs."""

from __future__ import annotations

import struct
import time

import numpy as np

from ._finalizer import Finalizer
from ._library import BUFFER_ROW, REFERENCE_ROW, bytes_at, core
from ._ref import ObjectRef, RefOwner
from ._session import (
    FREED,
    LARGE,
    LOST,
    NO_VIEW,
    NOT_FOUND,
    NOT_SEALED,
    OUT_OF_SPACE,
    SLICE_MS,
    SPILLED,
    TIMED_OUT,
    Session,
)

Contents = tuple[bytes, list[np.ndarray], list[ObjectRef]]

_RESTORE_S = 60.0


class _Lease:
    """The base object of a numpy array. Holds the lease on the array's bytes."""

    __slots__ = ("__array_interface__", "_hold")

    def __init__(self, address: int, size: int, hold: Finalizer) -> None:
        self._hold = hold
        self.__array_interface__ = {
            "version": 3,
            "typestr": "|u1",
            "shape": (size,),
            "data": (address, True),
        }


def read(session: Session, target: str | ObjectRef, store: RefOwner) -> Contents | None:
    """Returns a sealed object's message, buffers and refs, or None if it is not ready."""
    while True:
        if isinstance(target, str):
            code = core.peek_name(session.at, session.write_name(target))
        else:
            code = core.peek(session.at, *target.words)
        if code >= 0:
            return _copied(session, code)
        if code in (NOT_SEALED, NOT_FOUND):
            return None
        words = session.ref() if isinstance(target, str) else target.words
        leased = _Leased()
        if code == LARGE:
            code = session.acquire(leased.contexts, core.lease, *words)
        if code in (SPILLED, NO_VIEW):
            code = _restore(session, words, code)
            if code == SPILLED:
                continue
            if code in (NO_VIEW, *OUT_OF_SPACE):  # no room to restore or map it: read a copy
                code = session.acquire(leased.contexts, core.lease_private, *words)
        if code >= 0:
            return leased.contents(session, store)
        # The name may have been rebound since the lookup; if so, retry.
        if not isinstance(target, str) or code not in (FREED, LOST, NOT_SEALED):
            raise session.failure(code, repr(target) if isinstance(target, str) else str(target))


class _Leased:
    """Collects the buffers, refs and message that a call to plasmid_lease returned."""

    __slots__ = ("_header", "_buffers", "_references")

    def contexts(self, session: Session, _: int) -> list[int]:
        """Lists the numbers to pass to plasmid_release for the leased buffers, refs and message."""
        self._header = session.header()
        buffers, references, token, _, _, rows, reference_rows = self._header[6:]
        self._buffers = _rows(BUFFER_ROW, rows, buffers)
        self._references = _rows(REFERENCE_ROW, reference_rows, references)
        contexts = [row[-1] for row in self._buffers + self._references if row[-1]]
        return [*contexts, *session.token(token)]

    def contents(self, session: Session, store: RefOwner) -> Contents:
        """Returns the message, arrays and refs. Each array owns its lease, each ref its handle."""
        inband, must_copy, inband_at = self._header[5], self._header[9], self._header[10]
        data = bytes_at(inband_at, inband) if inband_at else session.data(inband)
        holds = iter(session.holds)
        arrays = [
            np.asarray(_Lease(address, size, next(holds))) if size else np.empty(0, np.uint8)
            for address, size, _ in self._buffers
        ]
        if must_copy:  # another read of this process has these addresses
            arrays = [np.frombuffer(array.tobytes(), np.uint8) for array in arrays]
        refs: list[ObjectRef] = []
        handles: dict[int, Finalizer] = {}
        for *words, group, context in self._references:
            if context:
                handles[group] = next(holds)
            refs.append(ObjectRef(tuple(words), store, handles.get(group) if words[0] else None))
            refs[-1].may_be_dead = True
        if inband_at or must_copy:
            session.settle()
            core.finish_releases(session.at)  # now, in case this process goes idle
        return data, arrays, refs


def _rows(layout: str, address: int, count: int) -> list[tuple[int, ...]]:
    size = count * struct.calcsize(layout)
    return list(struct.iter_unpack(layout, bytes_at(address, size))) if size else []


def _restore(session: Session, words: tuple[int, ...], code: int) -> int:
    """Restores a spilled object. Returns SPILLED if the caller should retry the read."""
    deadline = time.monotonic() + _RESTORE_S
    while code == SPILLED:
        result = session.acquire(Session.nothing, core.restore, *words, SLICE_MS)
        if result >= 0 or result in (FREED, NOT_SEALED):
            return SPILLED
        if result != TIMED_OUT or time.monotonic() >= deadline:
            code = result
    return code


def _copied(session: Session, size: int) -> Contents:
    """The contents of an object that plasmid_peek has copied."""
    data = session.data(size)
    inband, buffers = session.header()[5:7]
    if not buffers:
        return data, [], []
    arrays = [
        np.frombuffer(data, np.uint8, length, offset)
        for offset, length in struct.iter_unpack("<2Q", _table(data, inband, buffers))
    ]
    return data[:inband], arrays, []


def _table(data: bytes, inband: int, buffers: int) -> bytes:
    begin = (inband + 7) & ~7
    return data[begin : begin + 16 * buffers]
