"""Creates an object from an encoded value, and frees space for it."""

from __future__ import annotations

import ctypes
import math
import struct
import threading
import time
from collections.abc import Callable

import numpy as np

from ._arrow import Stream
from ._directory import memory_limit
from ._encoder import Encoder
from ._library import ITEM_RAW, ITEM_TRANSIENT, SLOT_MAY_BE_DEAD, Item, bytes_at, core
from ._named_objects import describe_names
from ._ref import ObjectRef
from ._session import (
    CONFLICT,
    OUT_OF_SPACE,
    SLICE_MS,
    SPILL,
    SPILL_LIMIT,
    STORE_FULL,
    TABLE_FULL,
    Condition,
    Session,
    name_bytes,
)
from .errors import StoreFullError, TableFullError

_SHORTAGES = {STORE_FULL: (0,), SPILL_LIMIT: (1,), TABLE_FULL: (2,)}
"""Maps an out-of-space error to the resource that ran out (0: memory, 1: disk, 2: table slots), as
plasmid_end_weak_pins expects it.
"""

_CONCURRENT_PUT_WAIT_S = 5.0
"""How long a put waits for space that the unfinished puts of other threads may be using."""

_MAX_PADDING = 2 * 4096
"""Large objects start and end at page boundaries, so an extent may have to be this much larger."""

_writers: dict[int, int] = {}
"""The puts in progress: maps each writing thread's id to its store's `Session.client`."""


def put(
    session: Session,
    encoder: Encoder,
    message: bytes,
    name: str | None,
    flags: int,
    timeout: float,
    condition: Condition = None,
) -> tuple[int, ...]:
    """Stores an encoded value, and returns its ref's slot and four id words.

    The handle that keeps the object alive is the last item of `session.holds`. An update of a
    value without buffers or refs gets none. Returns no words if the condition does not hold.
    """
    is_plain = flags == ITEM_TRANSIENT and not (encoder.buffers or encoder.refs)
    if is_plain and session.fits(len(message)):
        session.write_data(message)
        code, words = session.acquire(Session.token, core.put_small, len(message)), session.ref()
    else:
        code, words = _put_item(session, encoder, message, name, flags, condition)
    if code in OUT_OF_SPACE:
        code, words = _retry(session, encoder, message, name, flags, timeout, condition)
    if code == CONFLICT:
        return ()
    if code < 0:
        raise session.failure(code, name and repr(name))
    return words


def _retry(
    session: Session,
    encoder: Encoder,
    message: bytes,
    name: str | None,
    flags: int,
    timeout: float,
    condition: Condition,
) -> tuple[int, tuple[int, ...]]:
    size = len(message) + sum(data.size for data in encoder.buffers)
    stats = session.stats()
    # Copy the caller's arrays, because finalizers and other threads may change them while this put
    # waits for space.
    if size <= stats.capacity or stats.spill_directories:
        encoder.buffers = [data.copy() for data in encoder.buffers]
    words: tuple[int, ...] = ()

    def attempt() -> int:
        nonlocal words
        code, words = _put_item(session, encoder, message, name, flags, condition)
        return code

    code = _reclaim(session, attempt, size, timeout)
    return code, words


def _put_item(
    session: Session,
    encoder: Encoder,
    message: bytes,
    name: str | None,
    flags: int,
    condition: Condition,
) -> tuple[int, tuple[int, ...]]:
    inband = np.frombuffer(message, np.uint8)
    spans = np.array([(_address(data), data.size) for data in encoder.buffers], np.uint64)
    refs = np.array([_contained(ref) for ref in encoder.refs], np.uint32)
    label = np.frombuffer(b"" if name is None else name_bytes(name), np.uint8)
    item = Item(
        inband=_address(inband),
        inband_bytes=inband.size,
        buffers=_address(spans),
        buffer_count=len(encoder.buffers),
        references=_address(refs),
        reference_count=len(encoder.refs),
        name=_address(label),
        name_bytes=label.size,
        flags=flags,
    )
    thread = threading.get_ident()
    try:
        if encoder.buffers:
            _writers[thread] = session.client
            if Stream in map(type, encoder.buffers):
                return _put_draft(session, item, encoder.buffers, condition), session.ref()
        code = session.acquire(
            lambda own, _: own.token(item.token), core.put_many, item, 1, condition=condition
        )
        return code, tuple(item.ref)
    finally:
        _writers.pop(thread, None)


def _contained(ref: ObjectRef) -> tuple[int, ...]:
    slot, *words = ref.words
    return (slot | SLOT_MAY_BE_DEAD if ref.may_be_dead else slot & ~SLOT_MAY_BE_DEAD, *words)


def _put_draft(
    session: Session, item: Item, buffers: list[np.ndarray | Stream], condition: Condition
) -> int:
    """Puts an object by writing into a draft, because put_many cannot copy a chunked Stream."""
    item.flags |= ITEM_RAW
    try:
        held = len(session.holds)
        draft = session.acquire(Session.token, core.create, item)
        if draft < 0:
            return draft
        ctypes.memmove(item.room, item.inband, item.inband_bytes)
        table = bytes_at(item.room + ((item.inband_bytes + 7) & ~7), 16 * len(buffers))
        for data, (offset, _) in zip(buffers, struct.iter_unpack("<2Q", table)):
            for piece in data.pieces if isinstance(data, Stream) else [data]:
                ctypes.memmove(item.room + offset, _address(piece), piece.size)
                offset += piece.size
        code = session.acquire(Session.token, core.seal, draft, condition=condition)
        del session.holds[held]
        return code
    except BaseException:
        session.settle()
        raise
    finally:
        core.finish_releases(session.at)  # now, in case this process goes idle


def _reclaim(session: Session, attempt: Callable[[], int], size: int, timeout: float) -> int:
    """Frees space and retries a put through `attempt`. Returns the last attempt's result.

    It collects garbage, spills, moves views to private memory, and finally asks other processes.
    """
    at = session.at
    session.collect_garbage()
    had_other_writers = _has_other_writers(session)
    code = _spill(session, attempt, attempt(), size)
    start = time.monotonic()
    core.reap(at)
    while code in OUT_OF_SPACE:
        waited = time.monotonic() - start
        if waited < timeout and core.others(at) > 0:
            if core.collection_due(at) == 1:
                core.request_collection(at)
                core.collection_asked(at)  # ignore our own request; we have just collected
            core.wait_space(at, math.ceil(min((timeout - waited) * 1000, SLICE_MS)))
        elif waited < _CONCURRENT_PUT_WAIT_S and (had_other_writers or _has_other_writers(session)):
            time.sleep(0.001)
        elif not any(core.end_weak_pins(at, kind) > 0 for kind in _SHORTAGES.get(code, (0,))):
            break
        had_other_writers = _has_other_writers(session)
        code = _spill(session, attempt, attempt(), size)
    if code not in (STORE_FULL, TABLE_FULL):
        return code
    what = session.cause(code).split(". ")[0].rstrip(".")
    if code == TABLE_FULL:
        raise TableFullError(what + describe_names(session, by_count=True), session.name)
    stats = session.stats()
    what += f": {size:,} bytes requested, {stats.largest:,} is the largest free extent"
    free, needed = stats.capacity - stats.used, size + _MAX_PADDING
    if stats.quota == 0 and stats.largest < needed <= free:
        enough = math.ceil((stats.capacity + size) / 2**20) + 1
        what += f' ({free:,} are free but fragmented; a capacity of "{enough}MiB" would be enough)'
    if session.acquire(Session.nothing, core.spill, size) == SPILL:
        what += f", and spilling fails: {session.cause(SPILL)}"
    raise StoreFullError(what + describe_names(session, by_count=False), session.name)


def _has_other_writers(session: Session) -> bool:
    own = threading.get_ident()
    return any(at != own and client == session.client for at, client in _writers.copy().items())


def _spill(session: Session, attempt: Callable[[], int], code: int, size: int) -> int:
    """Spills, then moves views to private memory, until the put fits or neither helps."""
    while code == STORE_FULL and core.spill(session.at, size) > 0:
        code = attempt()
    while code == STORE_FULL and core.privatize(session.at, min(1 << 30, memory_limit() // 8)) > 0:
        code = attempt()
    return code


def _address(data: np.ndarray | Stream) -> int:
    """Returns an array's address, or 0 for a Stream, whose space the core then only reserves."""
    return 0 if isinstance(data, Stream) or not data.size else data.__array_interface__["data"][0]
