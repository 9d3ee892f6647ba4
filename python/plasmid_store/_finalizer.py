"""Cleanup that an exception from a signal handler cannot interrupt.

CPython runs signal handlers and trace functions between bytecodes, so a KeyboardInterrupt can cut
short any `finally`, `__exit__` or `__del__` that is written in Python. Steps that must not be
separated are therefore chained with callables that are written in C, such as `map` and `partial`.
"""

from __future__ import annotations

import ctypes
import functools
from typing import Any


class Finalizer(functools.partial):  # type: ignore[type-arg]
    """Calls a C function with the given arguments when the last reference to it is dropped."""

    __slots__ = ()
    __del__ = functools.partial.__call__


hide_from_collector: Any = ctypes.PYFUNCTYPE(None, ctypes.py_object)(
    ("PyObject_GC_UnTrack", ctypes.pythonapi)
)
"""Hides a Finalizer from the cycle collector, so that it runs only when its owner is freed.

The collector finalizes garbage in arbitrary order. An application's `__del__` could otherwise use a
ref or store that was already released.
"""
