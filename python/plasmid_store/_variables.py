"""Checks the environment variables that this package and its core read.

Kubernetes, Docker and applications also define variables with the prefix, so an unknown name is
refused only if it is a typo of one of these.
"""

from __future__ import annotations

import os
import re
from difflib import get_close_matches

from .errors import InvalidArgumentError

_PREFIX = "PLASMID_"

# By name without the prefix: the valid values, and their description.
_VARIABLES = {
    "COPY_THREADS": (r"[1-9]|[1-5]\d|6[0-4]", "an integer from 1 to 64"),
    "DIRECTORY": None,
    "GC": ("auto|on-pressure|never", "auto, on-pressure or never"),
    "HUGE_PAGES": ("[01]", "0 or 1"),
    "LIBRARY": None,
}

# Admits one wrong or swapped letter in the shorter names, and two in the longer ones.
_MIN_SIMILARITY = 0.82


def check_variables() -> None:
    """Raises InvalidArgumentError for a misspelt variable, or a value that would be ignored."""
    for variable, value in os.environ.items():
        if not variable.startswith(_PREFIX) or not value:
            continue
        name = variable[len(_PREFIX) :]
        if name not in _VARIABLES:
            _check_spelling(name)
        elif (rule := _VARIABLES[name]) and not re.fullmatch(rule[0], value):
            raise InvalidArgumentError(f"{variable} is {value!r}: use {rule[1]}")


def _check_spelling(name: str) -> None:
    for meant in get_close_matches(name.upper(), _VARIABLES, 1, _MIN_SIMILARITY):
        raise InvalidArgumentError(
            f"there is no variable {_PREFIX}{name}: did you mean {_PREFIX}{meant}?"
        )
