"""Where stores are, and how large a new one is: the same rules as in Bun."""

from __future__ import annotations

import os
import re
import stat
from numbers import Integral
from pathlib import Path

from .errors import InvalidArgumentError

_UNITS = {"": 1, "b": 1}
_UNITS |= {f"{prefix}b": 1000**power for power, prefix in enumerate("kmgt", 1)}
_UNITS |= {f"{prefix}ib": 1024**power for power, prefix in enumerate("kmgt", 1)}

_LEAST_CAPACITY = 1 << 20
_MOST_CAPACITY = 1 << 30
_PAGE = 4096


def directory_of(directory: str | os.PathLike[str] | None) -> str:
    """The directory of stores: that of the options, PLASMID_DIRECTORY, or this user's own."""
    own = f"plasmid-{os.geteuid()}"
    path = os.fspath(directory or os.environ.get("PLASMID_DIRECTORY") or f"/dev/shm/{own}")
    if not path.startswith("/") or "\0" in path:
        raise InvalidArgumentError(f"the directory {path!r} is not an absolute path")
    return os.path.join(path, own) if _is_shared(path) else path


def _is_shared(path: str) -> bool:
    """Whether other users may write there on purpose: a volume of a container, or /tmp."""
    try:
        info = os.lstat(path)
        if not stat.S_ISDIR(info.st_mode) or not info.st_mode & 0o022:
            return False
        return bool(info.st_mode & stat.S_ISVTX) or _is_mount_point(path)
    except OSError:
        return False  # the core reports why it cannot be used


def _is_mount_point(path: str) -> bool:
    if os.path.ismount(path):
        return True
    # A bind mount has the device of its parent.
    lines = Path("/proc/self/mountinfo").read_text(errors="surrogateescape").splitlines()
    points = (re.sub(r"\\([0-7]{3})", _unescape, line.split(" ")[4]) for line in lines)
    return os.path.realpath(path) in points


def _unescape(match: re.Match[str]) -> str:
    return chr(int(match[1], 8))


def parse_size(size: int | str) -> int:
    """Whole bytes of a size: a number, or text like "64MiB"."""
    if isinstance(size, Integral) and not isinstance(size, bool) and size >= 0:
        return int(size)
    match = re.fullmatch(r"([0-9]+(?:\.[0-9]+)?)\s*([a-zA-Z]*)", str(size).strip())
    unit = match and _UNITS.get(match[2].lower())
    if not match or not unit or not isinstance(size, str):
        raise InvalidArgumentError(f'{size!r} is not a size: give bytes, or text like "512MiB"')
    return int(float(match[1]) * unit)


def default_capacity(directory: str) -> int:
    """The least of 1 GiB, half of the file system, and half of the memory for this process."""
    existing = directory
    while not os.path.exists(existing):
        existing = os.path.dirname(existing)
    system = os.statvfs(existing)
    total = system.f_blocks * system.f_frsize
    half = min(total or _MOST_CAPACITY * 2, memory_limit()) // 2
    return max(_LEAST_CAPACITY, min(_MOST_CAPACITY, half // _PAGE * _PAGE))


def memory_limit() -> int:
    """The memory that this process may use: the least of the machine's and its group's limits."""
    limits = [os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")]
    try:
        groups = Path("/proc/self/cgroup").read_text()
    except OSError:
        return limits[0]
    for pattern, root, name in (
        (r"^0::(/.*)$", "/sys/fs/cgroup", "memory.max"),
        (
            r"^\d+:(?:[^:\n]*,)?memory(?:,[^:\n]*)?:(/.*)$",
            "/sys/fs/cgroup/memory",
            "memory.limit_in_bytes",
        ),
    ):
        match = re.search(pattern, groups, re.MULTILINE)
        # In a container the group may be the root of the mount, while /proc names the path outside.
        group = Path(root + match[1]) if match else Path(root)
        for folder in (group, *group.parents) if match else ():
            limits += _limit_in(folder / name)
            if str(folder) == root:
                break
    return min(limits)


def _limit_in(file: Path) -> list[int]:
    try:
        text = file.read_text().strip()
    except OSError:
        return []
    return [int(text)] if text.isdigit() else []
