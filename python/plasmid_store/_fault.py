"""The internal exception of the encoder and the decoder."""

from __future__ import annotations

import struct

from .errors import DecodeError


class Fault(Exception):
    """Propagates up through a value's containers, each of which appends its key to `path`."""

    def __init__(self, what: str) -> None:
        self.what = what
        self.path: list[str] = []

    def add_key(self, key: object) -> None:
        """Appends the step for a dict key or a list index."""
        if isinstance(key, str) and key.isidentifier():
            self.path.append(f".{key}")
        elif isinstance(key, int) and key.bit_length() > 128:  # repr() refuses very large integers
            self.path.append(f"[{hex(key):.40}]")
        else:
            self.path.append(f"[{key!r:.40}]")

    @property
    def location(self) -> str:
        return "$" + "".join(reversed(self.path))


DECODE_FAILURES = (
    Fault,
    ArithmeticError,
    AttributeError,
    LookupError,
    MemoryError,
    RecursionError,
    TypeError,
    ValueError,
    struct.error,
)
"""What decoding can raise. A message is not validated up front, so corrupt data, such as a string
in place of a length, raises a built-in error where it is used.
"""


def decode_error(failure: Exception, *keys: object) -> DecodeError:
    """Converts one of DECODE_FAILURES. `keys` lead to the value that was being decoded."""
    if isinstance(failure, Fault):
        fault = failure
    elif isinstance(failure, RecursionError):
        fault = Fault("the value is nested too deeply for Python")
    else:
        fault = Fault(f"corrupt message: {type(failure).__name__}: {failure}")
    for key in reversed(keys):
        fault.add_key(key)
    return DecodeError(fault.what, fault.location)
