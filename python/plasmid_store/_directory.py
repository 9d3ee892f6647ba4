"""Default store directory and capacity, by the same rules as in Bun."""

from __future__ import annotations

import os
import re
import stat
from numbers import Integral
from pathlib import Path

from ._variables import check_variables
from .errors import InvalidArgumentError

_UNITS = {"": 1, "b": 1}
_UNITS |= {f"{prefix}b": 1000**power for power, prefix in enumerate("kmgt", 1)}
_UNITS |= {f"{prefix}ib": 1024**power for power, prefix in enumerate("kmgt", 1)}

_MIN_CAPACITY = 1 << 20
_MAX_CAPACITY = 1 << 30
_PAGE = 4096


def directory_of(directory: str | os.PathLike[str] | None) -> str:
    """Resolves the store directory: the argument, PLASMID_DIRECTORY, or the user's default."""
    check_variables()
    own = f"plasmid-{os.geteuid()}"
    path = os.fspath(directory or os.environ.get("PLASMID_DIRECTORY") or f"/dev/shm/{own}")
    if not path.startswith("/") or "\0" in path:
        raise InvalidArgumentError(f"the directory {path!r} is not an absolute path")
    return os.path.join(path, own) if _is_shared(path) else path


def _is_shared(path: str) -> bool:
    """Whether the directory is meant to be writable by others, like /tmp or a container volume."""
    try:
        info = os.lstat(path)
        if not stat.S_ISDIR(info.st_mode) or not info.st_mode & 0o022:
            return False
        return bool(info.st_mode & stat.S_ISVTX) or _is_mount_point(path)
    except OSError:
        return False  # opening the store will report what is wrong with the path


def _is_mount_point(path: str) -> bool:
    if os.path.ismount(path):
        return True
    # ismount misses a bind mount that is on the same device as its parent.
    lines = Path("/proc/self/mountinfo").read_text(errors="surrogateescape").splitlines()
    points = (re.sub(r"\\([0-7]{3})", _unescape, line.split(" ")[4]) for line in lines)
    return os.path.realpath(path) in points


def _unescape(match: re.Match[str]) -> str:
    return chr(int(match[1], 8))


def parse_size(size: int | str) -> int:
    """Converts a number, or a string like "64MiB", to a whole number of bytes."""
    if isinstance(size, Integral) and not isinstance(size, bool) and size >= 0:
        return int(size)
    match = re.fullmatch(r"([0-9]+(?:\.[0-9]+)?)\s*([a-zA-Z]*)", str(size).strip())
    unit = match and _UNITS.get(match[2].lower())
    if not match or not unit or not isinstance(size, str):
        raise InvalidArgumentError(f'{size!r} is not a size: pass bytes, or a string like "512MiB"')
    return int(float(match[1]) * unit)


def default_capacity(directory: str) -> int:
    """The smallest of 1 GiB, half the file system, and half this process's memory limit."""
    existing = directory
    while not os.path.exists(existing):
        existing = os.path.dirname(existing)
    system = os.statvfs(existing)
    total = system.f_blocks * system.f_frsize
    half = min(total or _MAX_CAPACITY * 2, memory_limit()) // 2
    return max(_MIN_CAPACITY, min(_MAX_CAPACITY, half // _PAGE * _PAGE))


def memory_limit(system: str = "/") -> int:
    """Bytes that this process may use: the smallest of physical memory and its cgroup limits."""
    limits = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    try:
        groups = Path(system, "proc/self/cgroup").read_text()
    except OSError:
        return limits[0]
    for pattern, mount, names in (
        (r"^0::(/.*)$", "sys/fs/cgroup", ("memory.max", "memory.high")),
        (
            r"^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(/.*)$",
            "sys/fs/cgroup/memory",
            ("memory.limit_in_bytes",),
        ),
    ):
        match = re.search(pattern, groups, re.MULTILINE)
        root = os.path.join(system, mount)
        # Check every ancestor up to the mount's root. In a container, /proc may show the host's
        # path, while this process's cgroup is mounted as the root.
        group = Path(root + match[1]) if match else Path(root)
        for ancestor in (group, *group.parents) if match else ():
            for name in names:
                limits += _limit_in(ancestor / name)
            if str(ancestor) == root:
                break
    return min(limits)


def _limit_in(file: Path) -> list[int]:
    try:
        text = file.read_text().strip()
    except OSError:
        return []
    return [int(text)] if text.isdigit() else []
