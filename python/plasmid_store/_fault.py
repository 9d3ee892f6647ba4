"""The internal exception of the encoder and the decoder."""

from __future__ import annotations


class Fault(Exception):
    """Propagates up through a value's containers, each of which appends its key to `path`."""

    def __init__(self, what: str) -> None:
        self.what = what
        self.path: list[str] = []
