"""A PEP 517 build backend without dependencies, so that the package installs offline."""

from __future__ import annotations

import base64
import hashlib
import io
import tarfile
import zipfile
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
VERSION = "0.1.0"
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


def build_wheel(directory: str, settings: Any = None, metadata: str | None = None) -> str:
    """Packs the modules, and any native libraries in the checkout's prebuilds/."""
    package = HERE / "plasmid_store"
    files = {f"plasmid_store/{path.name}": path.read_bytes() for path in _sources(package)}
    for root in (HERE.parent / "prebuilds", package / "prebuilds"):
        for core in sorted(root.glob("*/libplasmid.so")):
            files[f"plasmid_store/prebuilds/{core.parent.name}/{core.name}"] = core.read_bytes()
    return _write_wheel(directory, files)


def build_editable(directory: str, settings: Any = None, metadata: str | None = None) -> str:
    """Packs only a .pth file that points to this directory."""
    return _write_wheel(directory, {"plasmid_store.pth": f"{HERE}\n".encode()})


def build_sdist(directory: str, settings: Any = None) -> str:
    """Packs the sources, without native libraries."""
    name = f"{STEM}.tar.gz"
    with tarfile.open(Path(directory, name), "w:gz", format=tarfile.PAX_FORMAT) as archive:
        for path in [*_sources(HERE), *_sources(HERE / "plasmid_store")]:
            archive.add(path, f"{STEM}/{path.relative_to(HERE)}")
        info = tarfile.TarInfo(f"{STEM}/PKG-INFO")
        data = _metadata()
        info.size = len(data)
        archive.addfile(info, io.BytesIO(data))
    return name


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
