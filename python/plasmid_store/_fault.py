"""The internal exception of the encoder and the decoder."""

from __future__ import annotations


class Fault(Exception):
    """Goes up through the containers of a value, which add their keys to the path."""

    def __init__(self, what: str) -> None:
        self.what = what
        self.path: list[str] = []
