"""Says which names fill a store. See src/store/space/named-objects.ts for the same in Bun."""

from __future__ import annotations

import re
from collections import Counter
from ctypes import c_uint32

from ._library import PINNED, PINNED_BY_NAME, ObjectRow, core
from ._session import Session

_MAX_SCANNED_OBJECTS = 2**15
"""Bounds the time that a failing put spends on its error."""

_PAGE_ROWS, _MAX_SHOWN_PREFIXES = 256, 5

_PREFIX = re.compile(r"[^/:]{0,64}[/:]|[^0-9]{0,64}")
"""A name up to its first `/` or `:`, or else up to its first digit."""


def describe_names(session: Session, *, by_count: bool) -> str:
    """Returns the sentences to append to an error's cause. Empty if no name is pinned."""
    counts: Counter[str] = Counter()
    sizes: Counter[str] = Counter()
    rows, cursor, scanned = (ObjectRow * _PAGE_ROWS)(), c_uint32(1), 0
    while cursor.value and scanned < _MAX_SCANNED_OBJECTS:
        count = session.check(core.scan(session.at, 0, None, 0, cursor, rows, _PAGE_ROWS))
        for row in rows[:count]:
            if row.name_bytes and row.mine & (PINNED | PINNED_BY_NAME):
                name = bytes(row.name)[: row.name_bytes].decode(errors="replace")
                prefix = _PREFIX.findall(name)[0]
                prefix += "" if prefix == name else "*"
                counts[prefix] += 1
                sizes[prefix] += row.extent
        scanned += count
    if not counts:
        return ""
    largest = (counts if by_count else sizes).most_common(_MAX_SHOWN_PREFIXES)
    shown = ", ".join(f'"{key}" {counts[key]} ({sizes[key]:,} bytes)' for key, _ in largest)
    sample = f" among the first {scanned} objects" if cursor.value else ""
    return f". Named objects stay until they are freed. The largest prefixes{sample}: {shown}"
