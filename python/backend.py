"""A PEP 517 build backend without dependencies, so that the package installs offline."""

from __future__ import annotations

import base64
import hashlib
import io
import os
import re
import tarfile
import zipfile
from contextlib import suppress
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
VERSION = "0.11.0"
STEM = f"plasmid_store-{VERSION}"
INFO = f"{STEM}.dist-info"
METADATA = f"""\
Metadata-Version: 2.1
Name: plasmid-store
Version: {VERSION}
Summary: Immutable objects in shared memory, shared with Bun and read in place as numpy arrays
License: MIT
Requires-Python: >=3.9
Requires-Dist: numpy>=1.21
Provides-Extra: arrow
Requires-Dist: pyarrow>=16; extra == "arrow"
Description-Content-Type: text/markdown

"""
NO_CORE = """\
plasmid-store: cannot find the compiled core, because this directory was copied away from the \
prebuilds/ directory next to it. pip before 21.3 does that. Run `python -m pip install --upgrade \
pip` and install again. To install without a core, set PLASMID_LIBRARY to the path of the \
libplasmid.so that you will use."""


def build_wheel(
    wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None
) -> str:
    """Packs the modules, and any native libraries in the checkout's prebuilds/."""
    package, original = HERE / "plasmid_store", _original_directory()
    files = {f"plasmid_store/{path.name}": path.read_bytes() for path in _sources(package)}
    for root in (original.parent / "prebuilds", package / "prebuilds"):
        for core in sorted(root.glob("*/libplasmid.so")):
            files[f"plasmid_store/prebuilds/{core.parent.name}/{core.name}"] = core.read_bytes()
    has_core = any(name.endswith(".so") for name in files)
    if not has_core and _is_stray_copy(original) and not os.environ.get("PLASMID_LIBRARY"):
        raise SystemExit(NO_CORE)
    return _write_wheel(wheel_directory, files)


def build_editable(
    wheel_directory: str, config_settings: Any = None, metadata_directory: str | None = None
) -> str:
    """Packs only a .pth file that points to this directory."""
    return _write_wheel(wheel_directory, {"plasmid_store.pth": f"{HERE}\n".encode()})


def build_sdist(sdist_directory: str, config_settings: Any = None) -> str:
    """Packs the sources, without native libraries."""
    name = f"{STEM}.tar.gz"
    with tarfile.open(Path(sdist_directory, name), "w:gz", format=tarfile.PAX_FORMAT) as archive:
        for path in [*_sources(HERE), *_sources(HERE / "plasmid_store")]:
            archive.add(path, f"{STEM}/{path.relative_to(HERE)}")
        info = tarfile.TarInfo(f"{STEM}/PKG-INFO")
        data = _metadata()
        info.size = len(data)
        archive.addfile(info, io.BytesIO(data))
    return name


def _is_stray_copy(directory: Path) -> bool:
    """Whether a directory is neither an unpacked sdist nor inside the npm package or a checkout."""
    return not (directory / "PKG-INFO").exists() and not (directory / "../src/native").is_dir()


def _original_directory() -> Path:
    """Returns this directory, or the one that pip copied it from, if its command line names it.

    pip before 21.3 builds in a temporary copy, and does not tell the backend about the original.
    """
    if not _is_stray_copy(HERE):
        return HERE
    pip = Path("/proc", str(os.getppid()))
    try:
        arguments = os.fsdecode((pip / "cmdline").read_bytes()).split("\0")
    except OSError:
        return HERE
    for argument in arguments:
        backend = pip / "cwd" / re.sub(r"\[[\w,]*\]$", "", argument) / "backend.py"
        with suppress(OSError):
            if backend.read_bytes() == Path(__file__).read_bytes():
                return backend.parent.resolve()
    return HERE


def _sources(directory: Path) -> list[Path]:
    kinds = (".py", ".typed", ".toml", ".md")
    return sorted(path for path in directory.iterdir() if path.suffix in kinds)


def _metadata() -> bytes:
    return METADATA.encode() + (HERE / "README.md").read_bytes()


def _write_wheel(directory: str, files: dict[str, bytes]) -> str:
    name = f"{STEM}-py3-none-any.whl"
    wheel = "Wheel-Version: 1.0\nGenerator: plasmid\nRoot-Is-Purelib: true\nTag: py3-none-any\n"
    files |= {f"{INFO}/METADATA": _metadata(), f"{INFO}/WHEEL": wheel.encode()}
    record = "".join(f"{path},sha256={_hash(data)},{len(data)}\n" for path, data in files.items())
    files[f"{INFO}/RECORD"] = f"{record}{INFO}/RECORD,,\n".encode()
    with zipfile.ZipFile(Path(directory, name), "w", zipfile.ZIP_DEFLATED) as archive:
        for path, data in files.items():
            archive.writestr(path, data)
    return name


def _hash(data: bytes) -> str:
    return base64.urlsafe_b64encode(hashlib.sha256(data).digest()).rstrip(b"=").decode()
