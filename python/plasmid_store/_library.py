"""Finds and loads the native library, and declares its functions. See csrc/include/plasmid.h."""

from __future__ import annotations

import ctypes
import os
import platform
import sys
import threading
from collections.abc import Iterator
from ctypes import POINTER, c_char_p, c_int32, c_uint32, c_uint64, c_void_p
from itertools import repeat
from operator import attrgetter
from pathlib import Path
from typing import Any

from .errors import PlatformError, VersionError

REF = [c_uint32] * 5
"""The C argument types of a ref: its table slot, then the four words of its id."""


class Options(ctypes.Structure):
    """Mirrors the C struct plasmid_options."""

    _fields_ = [
        ("capacity", c_uint64),
        ("max_objects", c_uint32),
        ("max_clients", c_uint32),
        ("lock_timeout_ms", c_uint32),
        ("flags", c_uint32),
        ("quota", c_uint64),
        ("spill_folders", c_uint64),
        ("spill_limit", c_uint64),
        ("spill_file_bytes", c_uint64),
        ("spill_count", c_uint32),
        ("reserved", c_uint32),
    ]


class Item(ctypes.Structure):
    """Mirrors the C struct plasmid_item, which describes an object to create."""

    _fields_ = [
        ("inband", c_uint64),
        ("buffers", c_uint64),
        ("references", c_uint64),
        ("name", c_uint64),
        ("inband_bytes", c_uint32),
        ("buffer_count", c_uint32),
        ("reference_count", c_uint32),
        ("name_bytes", c_uint32),
        ("flags", c_uint32),
        ("token", c_uint32),
        ("ref", c_uint32 * 5),
        ("status", c_int32),
        ("room", c_uint64),
        ("context", c_uint64),
    ]


class ObjectRow(ctypes.Structure):
    """Mirrors the C struct plasmid_object_row, which describes an object in the store."""

    _fields_ = [
        ("ref", c_uint32 * 5),
        ("state", c_uint32),
        *((name, c_uint64) for name in "bytes extent made_ms".split()),
        *(
            (name, c_uint32)
            for name in "pins contained references leases handles creator name_bytes mine".split()
        ),
        ("name", ctypes.c_uint8 * 512),
        ("creator_namespace", c_uint32),
        ("name_order", c_uint32),
    ]


class Stats(ctypes.Structure):
    """Mirrors the C struct plasmid_stats."""

    _fields_ = [
        *(
            (name, c_uint64)
            for name in (
                "capacity committed used largest metadata file sealed_total evicted_total "
                "freed_total recovered_total reaped_total quarantined_total quota charged "
                "spilled_total restored_total spilled_bytes disk_bytes forced_collections "
                "forced_collection_ms forced_young_collections forced_young_collection_ms"
            ).split()
        ),
        *(
            (name, c_uint32)
            for name in (
                "objects evictable max_objects max_clients clients leases handles tokens "
                "subscribers spilled spill_files spill_directories checksums"
            ).split()
        ),
    ]


# Constants of plasmid.h, without the PLASMID_ prefix. spec/python/bindings.spec.ts checks them.
VERSION = 11_000
OPEN_EXISTING, OPEN_LAST_CLOSE, OPEN_WARN = 1, 2, 64
OPEN_EXPLICIT, OPEN_DEFAULT_CAPACITY, OPEN_SEPARATE_READS = 128, 512, 16384
ITEM_REPLACE, ITEM_PIN, ITEM_PIN_NAME, ITEM_RAW, ITEM_TRANSIENT = 1, 2, 8, 32, 64
SLOT_MAY_BE_DEAD = 0x80000000
IF_BOUND, IF_UPDATE = 1, 2
EVENT_COLLECT = 2
PINNED, PINNED_BY_NAME = 8, 16
COPIED_IN_USE, OPTIONS_UNMET = 1, 2

# `struct` formats of plasmid_buffer_row and plasmid_reference_row.
BUFFER_ROW = "<3Q"
REFERENCE_ROW = "<6IQ"

# Layout of the C struct plasmid_exchange: the `struct` format of its leading fields, then the
# offsets and sizes of its `name` and `data` arrays.
EXCHANGE_HEADER = "<5I5I3Q"
EXCHANGE_NAME = 64
NAME_BYTES = 512
EXCHANGE_DATA = EXCHANGE_NAME + NAME_BYTES
DATA_BYTES = 65536
EXCHANGE_BYTES = EXCHANGE_DATA + DATA_BYTES

_FUNCTIONS: dict[str, tuple[type | None, list[type]]] = {
    "open": (c_int32, [c_char_p, c_char_p, POINTER(Options), POINTER(c_void_p)]),
    "close": (c_int32, [c_void_p]),
    "destroy": (c_int32, [c_char_p, c_char_p]),
    "exchange_of": (c_void_p, [c_void_p]),
    "error_name": (c_char_p, [c_int32]),
    "error_message": (c_char_p, [c_int32]),
    "put_small": (c_int32, [c_void_p, c_uint32]),
    "put_many": (c_int32, [c_void_p, POINTER(Item), c_uint32]),
    "put_if": (c_int32, [c_void_p, c_uint32, c_uint32, c_uint64, c_uint32, *REF]),
    "turn_ticket": (c_int32, [c_void_p]),
    "turn_wait": (c_int32, [c_void_p, c_uint32, c_uint32, c_uint32, c_int32]),
    "turn_end": (c_int32, [c_void_p, c_uint32]),
    "create": (c_int32, [c_void_p, POINTER(Item)]),
    "seal": (c_int32, [c_void_p, c_uint32]),
    "peek": (c_int32, [c_void_p, *REF]),
    "peek_name": (c_int32, [c_void_p, c_uint32]),
    "lease": (c_int32, [c_void_p, *REF]),
    "lease_private": (c_int32, [c_void_p, *REF]),
    "end_weak_pins": (c_int32, [c_void_p, c_uint32]),
    "privatize": (c_int32, [c_void_p, c_uint64]),
    "state": (c_int32, [c_void_p, *REF]),
    "find": (c_int32, [c_void_p, c_uint32]),
    "retain": (c_int32, [c_void_p, *REF]),
    "context": (c_uint64, [c_void_p, c_uint32]),
    "pin": (c_int32, [c_void_p, *REF]),
    "pin_named": (c_int32, [c_void_p, *REF]),
    "unpin": (c_int32, [c_void_p, *REF]),
    "adopt": (c_int32, [c_void_p, *REF, c_uint32, c_uint32, c_uint32]),
    "touch": (c_int32, [c_void_p, *REF]),
    "free": (c_int32, [c_void_p, *REF]),
    "drain": (c_int32, [c_void_p]),
    "finish_releases": (c_int32, [c_void_p]),
    "detail": (c_void_p, []),
    "spill": (c_int32, [c_void_p, c_uint64]),
    "restore": (c_int32, [c_void_p, *REF, c_uint32]),
    "watch": (c_int32, [c_void_p, *REF]),
    "watch_name": (c_int32, [c_void_p, c_uint32]),
    "lookup_done": (c_int32, [c_void_p]),
    "wake_fd": (c_int32, [c_void_p]),
    "wake_fd_close": (c_int32, [c_int32]),
    "events": (c_int32, [c_void_p]),
    "request_collection": (c_int32, [c_void_p]),
    "collection_due": (c_int32, [c_void_p]),
    "collection_asked": (c_int32, [c_void_p]),
    "collection_hinted": (c_int32, [c_void_p]),
    "count_collection": (c_int32, [c_void_p, c_uint32, c_uint32]),
    "others": (c_int32, [c_void_p]),
    "wait_space": (c_int32, [c_void_p, c_uint32]),
    "stats_of": (c_int32, [c_void_p, POINTER(Stats)]),
    "scan": (
        c_int32,
        [c_void_p, c_uint32, c_void_p, c_uint32, POINTER(c_uint32), POINTER(ObjectRow), c_uint32],
    ),
    "reap": (c_int32, [c_void_p]),
}


class Core:
    """The library's functions, without the `plasmid_` prefix. Calls release the GIL."""

    def __init__(self, library: ctypes.CDLL) -> None:
        for name, (result, arguments) in _FUNCTIONS.items():
            function = getattr(library, f"plasmid_{name}")
            function.restype, function.argtypes = result, arguments
            setattr(self, name, function)


def _host() -> str:
    """Returns linux-x64 or linux-arm64, the name of the prebuilt library for this machine."""
    machine = {"x86_64": "x64", "aarch64": "arm64"}.get(platform.machine())
    if sys.platform != "linux" or machine is None:
        what = f"plasmid needs Linux on x64 or arm64, but this is {sys.platform} on {machine}"
        raise PlatformError(what)
    return f"linux-{machine}"


def _is_glibc() -> bool:
    """Whether this process uses glibc. On musl, the confstr name does not exist."""
    try:
        return (os.confstr("CS_GNU_LIBC_VERSION") or "").startswith("glibc")
    except (OSError, ValueError):
        return False


def library_path() -> Path:
    """Finds the library: PLASMID_LIBRARY if set, else in this package, else in the checkout."""
    host = _host()
    # A prebuilt library is in a directory like linux-x64. One that Bun compiled on this machine,
    # after an install from git, is in a directory like linux-x64-glibc.
    names = [host, f"{host}-{'glibc' if _is_glibc() else 'musl'}"]
    here = Path(__file__).resolve().parent
    checkout = here.parent.parent
    override = os.environ.get("PLASMID_LIBRARY")
    candidates = [
        *(here / "prebuilds" / name / "libplasmid.so" for name in names),
        checkout / "build" / "release" / "libplasmid.so",
        *(checkout / "prebuilds" / name / "libplasmid.so" for name in names),
    ]
    for candidate in [Path(override)] if override else candidates:
        if candidate.exists():
            return candidate
    raise PlatformError(
        f"the built library for {host} is missing"
        + (f": {override} does not exist" if override else "")
        + ". Set PLASMID_LIBRARY to its path, such as "
        f"node_modules/plasmid-store/prebuilds/{host}/libplasmid.so"
    )


def _release_name(version: int) -> str:
    return f"{version // 1_000_000}.{version // 1000 % 1000}.{version % 1000}"


def _check_release(library: ctypes.CDLL, path: str) -> None:
    """Another release's core may have other structs, and would join that release's stores."""
    version = library.plasmid_version() if hasattr(library, "plasmid_version") else None
    if version != VERSION:
        theirs = "0.8 or earlier" if version is None else _release_name(version)
        raise VersionError(
            f"the library {path} belongs to plasmid-store {theirs}, but this Python package is "
            f"{_release_name(VERSION)}. Install both from one release, and correct or unset "
            "PLASMID_LIBRARY"
        )


def _load() -> tuple[ctypes.CDLL, ctypes.PyDLL]:
    path = str(library_path())
    try:
        libraries = ctypes.CDLL(path), ctypes.PyDLL(path)
    except OSError as error:
        raise PlatformError(f"the library {path} cannot be loaded: {error}") from error
    _check_release(libraries[0], path)
    return libraries


_library, _gil_library = _load()
core: Any = Core(_library)

# These functions never block on a lock, so they are called without releasing the GIL.
release = _gil_library.plasmid_release
release.restype, release.argtypes = None, [c_void_p, c_void_p]
drop = _gil_library.plasmid_drop
drop.restype, drop.argtypes = None, [c_void_p, c_void_p]
_detail = _gil_library.plasmid_detail
_detail.restype, _detail.argtypes = c_void_p, []


class _Thread(threading.local):
    def __init__(self) -> None:
        self.detail = c_char_p(_detail())


details: Iterator[bytes] = map(attrgetter("detail.value"), repeat(_Thread()))
"""An endless iterator over this thread's latest error message from the core.

Unlike a Python function, `next()` runs no bytecode, so a signal handler cannot interrupt it.
"""

bytes_at = ctypes.PYFUNCTYPE(ctypes.py_object, c_void_p, ctypes.c_ssize_t)(
    ("PyBytes_FromStringAndSize", ctypes.pythonapi)
)
"""Copies memory into a bytes object. Unlike `ctypes.string_at`, it handles sizes over 32 bits."""
