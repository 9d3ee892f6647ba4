"""Converts timestamps to and from nanoseconds since 1970, without rounding."""

from __future__ import annotations

import datetime
import importlib
import re
from typing import Any

import numpy as np

from ._fault import Fault

_EPOCH = datetime.datetime(1970, 1, 1, tzinfo=datetime.timezone.utc)
_MICROSECOND = datetime.timedelta(microseconds=1)
_MAX_NANOSECONDS = 8_640_000_000_000 * 10**9
"""The maximum distance from 1970 that a Date or Temporal.Instant can represent."""

_ATTOSECONDS = {
    "W": 604_800 * 10**18,
    "D": 86_400 * 10**18,
    "h": 3600 * 10**18,
    "m": 60 * 10**18,
    **{unit: 1000**power for power, unit in enumerate(("as", "fs", "ps", "ns", "us", "ms", "s"))},
}

_TEXT = re.compile(r"([+-]?\d{4,6}-\d\d-\d\dT\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?Z", re.ASCII)


def nanoseconds_of(value: Any) -> int | None:
    """Converts a datetime, pandas.Timestamp or datetime64 to ns since 1970, or NaT to None."""
    if value != value:
        return None
    if isinstance(value, np.datetime64):
        return _of_datetime64(value)
    is_pandas = hasattr(value, "to_datetime64")
    if value.utcoffset() is None:
        fix = (
            'value.tz_localize("UTC")'
            if is_pandas
            else "datetime.now(timezone.utc) or .astimezone()"
        )
        raise Fault(f"this datetime has no time zone: use {fix}")
    if is_pandas:
        return _of_datetime64(value.to_datetime64())
    return (value - _EPOCH) // _MICROSECOND * 1000


def _of_datetime64(value: np.datetime64) -> int:
    """Returns ns since 1970. Uses Python integers, because numpy's unit conversions overflow."""
    unit, step = np.datetime_data(value.dtype)
    count = int(value.astype(np.int64)) * step
    if unit in ("Y", "M") and abs(count) < 2**32:
        unit, count = "D", int(value.astype("datetime64[D]").astype(np.int64))
    nanoseconds, rest = divmod(count * _ATTOSECONDS.get(unit, _ATTOSECONDS["W"]), 10**9)
    if rest or abs(nanoseconds) > _MAX_NANOSECONDS:
        raise Fault("this datetime64 is finer than nanoseconds, or outside the range of a Date")
    _check_range(nanoseconds)
    return nanoseconds


def _check_range(nanoseconds: int) -> None:
    if nanoseconds % 1000 and abs(nanoseconds) >= 2**63:
        raise Fault("an instant with nanoseconds must be in the years 1678 to 2261: round it")


def value_of(nanoseconds: int | None) -> Any:
    """Converts ns since 1970 to a UTC datetime, or None to NaT.

    A time that is not a whole number of microseconds becomes a pandas.Timestamp. Falls back to a
    datetime64 if pandas is missing or the time is outside the range of datetime.
    """
    if nanoseconds is None:
        return np.datetime64("NaT", "us")
    if nanoseconds % 1000:
        _check_range(nanoseconds)
        try:
            return importlib.import_module("pandas").Timestamp(nanoseconds, tz="UTC")
        except ImportError:
            return np.datetime64(nanoseconds, "ns")
    try:
        return _EPOCH + nanoseconds // 1000 * _MICROSECOND
    except OverflowError:
        return np.datetime64(nanoseconds // 1000, "us")


def text_of(nanoseconds: int) -> str:
    """Formats a timestamp as a Temporal.Instant string."""
    return f"{np.datetime64(nanoseconds, 'ns')}".rstrip("0") + "Z"


def parse(text: str) -> int:
    match = _TEXT.fullmatch(text)
    if match is None:
        raise Fault(f"corrupt message: {text!r:.40} is not an instant")
    seconds = int(np.datetime64(match[1], "s").astype(np.int64))
    return seconds * 10**9 + int((match[2] or "").ljust(9, "0"))
