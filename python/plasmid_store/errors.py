"""This package's exceptions. Their names and codes match the errors in Bun."""

from __future__ import annotations


class PlasmidError(Exception):
    """Base class of all errors. `code` is stable across versions, and is the same in Bun."""

    code = "ERR_PLASMID"

    def __reduce__(self) -> tuple[object, ...]:
        return _unpickled, (type(self), self.args, self.__dict__)


class PlasmidWarning(RuntimeWarning):
    """Reports a result that is right, but unusual. `code` is the same as in Bun."""

    def __init__(self, what: str, code: str = "") -> None:
        super().__init__(f"[{code}] {what}" if code else what)
        self.code = code


def _unpickled(
    kind: type[PlasmidError], args: tuple[str, ...], attributes: dict[str, object]
) -> PlasmidError:
    """Rebuilds a pickled error. Skips `__init__`, because the message is already formatted."""
    error = kind.__new__(kind)
    error.args = args
    error.__dict__.update(attributes)
    return error


class StoreError(PlasmidError):
    """Base class of store errors. `store` and `object` say where it happened, if known."""

    advice = ""

    def __init__(self, what: str, store: str | None = None, object: str | None = None) -> None:
        location = ", ".join(
            part for part in (object and f"object {object}", store and f'store "{store}"') if part
        )
        text = f"{what} ({location})" if location else what
        text = text if text.endswith((".", "!", "?")) else f"{text}."
        super().__init__(f"{text[:1].upper()}{text[1:]} {self.advice}".strip())
        self.store = store
        self.object = object


class InvalidArgumentError(StoreError, ValueError):
    """An argument has the wrong type or is out of range."""

    code = "ERR_PLASMID_INVALID"


class ObjectNotFoundError(StoreError, LookupError):
    """No object is bound to the name."""

    code = "ERR_PLASMID_NOT_FOUND"
    advice = "Put an object under this name first, or wait for one with get()."


class TimedOutError(StoreError, TimeoutError):
    """The call took longer than its timeout."""

    code = "ERR_PLASMID_TIMED_OUT"
    advice = "Use a longer timeout, or check that the producer is still running."


class NameTakenError(StoreError):
    """The name is bound to another object."""

    code = "ERR_PLASMID_NAME_TAKEN"
    advice = "Pass replace=True to rebind the name, or free the other object."


class NotSealedError(StoreError):
    """The object was created but has not been sealed yet."""

    code = "ERR_PLASMID_NOT_SEALED"
    advice = "Use get(), which waits until the object is sealed."


class FreedError(StoreError):
    """The object was freed."""

    code = "ERR_PLASMID_FREED"
    advice = "A client called free() on the object. Get a ref to its replacement."


class ObjectLostError(StoreError):
    """The object is not in the store: nothing held it, it was aborted, or it never existed."""

    code = "ERR_PLASMID_LOST"
    advice = (
        "Put it again, and keep its ref or give it a name. The string of a ref does not hold its "
        "object, unless it is from ref.export()."
    )


class StoreFullError(StoreError):
    """The object does not fit, even after evicting and spilling everything possible."""

    code = "ERR_PLASMID_STORE_FULL"
    advice = (
        "Drop refs and arrays, free named objects or put them with pin=False, or create the store "
        "with more capacity."
    )


class TableFullError(StoreError):
    """The store has reached its maximum number of objects, and none can be evicted."""

    code = "ERR_PLASMID_TABLE_FULL"
    advice = (
        "Drop refs, free named objects or put them with pin=False, or create the store with a "
        "larger max_objects."
    )


class ClientsFullError(StoreError):
    """The store has reached its maximum number of clients."""

    code = "ERR_PLASMID_CLIENTS_FULL"
    advice = "Close it in another process, or destroy it and create it with a larger max_clients."


class LockTimeoutError(StoreError):
    """A live process held the store's lock for too long. That process may be suspended."""

    code = "ERR_PLASMID_LOCK_TIMEOUT"
    advice = "Resume or kill that process, then retry the call."


class BadSegmentError(StoreError):
    """The file is invalid, was copied while in use, or has an unsafe owner, mode or directory."""

    code = "ERR_PLASMID_BAD_SEGMENT"


class VersionError(StoreError):
    """The store or the native library belongs to an incompatible release."""

    code = "ERR_PLASMID_VERSION"


class StoreDestroyedError(StoreError):
    """The store was destroyed."""

    code = "ERR_PLASMID_DESTROYED"
    advice = "Close it and open a new one."


class StoreClosedError(StoreError):
    """The store was closed in this process."""

    code = "ERR_PLASMID_CLOSED"
    advice = "Open it again with Store.open()."


class PlatformError(StoreError):
    """The platform is not supported, or the native library is missing."""

    code = "ERR_PLASMID_PLATFORM"


class NoSpaceError(StoreError):
    """The file system that holds the store is full."""

    code = "ERR_PLASMID_NO_SPACE"
    advice = "Free space there, use a smaller capacity, or mount a larger file system."


class SystemError(StoreError):
    """A system call failed."""

    code = "ERR_PLASMID_SYSTEM"


class CapacityError(StoreError):
    """The store already exists with a different capacity."""

    code = "ERR_PLASMID_CAPACITY"
    advice = "Open it without a capacity to accept the existing one."


class SpillOptionsError(StoreError):
    """The store already exists with different spill settings."""

    code = "ERR_PLASMID_SPILL_OPTIONS"


class SpillError(StoreError):
    """An object could not be written to disk or read back. No object is lost."""

    code = "ERR_PLASMID_SPILL"
    advice = "Check the disk to which the store spills."


class StoreNotFoundError(StoreError, LookupError):
    """The store does not exist."""

    code = "ERR_PLASMID_NO_STORE"


class BadNameError(StoreError, ValueError):
    """The name of a store or object is invalid."""

    code = "ERR_PLASMID_BAD_NAME"


class ForkedError(StoreError):
    """A forked child used a Store that its parent opened."""

    code = "ERR_PLASMID_FORKED"
    advice = "Open the store again in the child."


class CorruptError(StoreError):
    """The store's metadata is corrupt."""

    code = "ERR_PLASMID_CORRUPT"
    advice = "Keep the file for a bug report, then call Store.destroy()."


class OutOfMemoryError(StoreError, MemoryError):
    """This process is out of memory."""

    code = "ERR_PLASMID_NO_MEMORY"


class NotPinnedError(StoreError):
    """The object has no pin to remove."""

    code = "ERR_PLASMID_NOT_PINNED"
    advice = "Remove each pin only once."


class EncodeError(PlasmidError, TypeError):
    """A value cannot be stored. `path` locates the offending member: `$.workers[3].lock`."""

    code = "ERR_PLASMID_ENCODE"

    def __init__(self, what: str, path: str) -> None:
        super().__init__(f"{path}: {what}")
        self.path = path


class DecodeError(PlasmidError, ValueError):
    """The stored data is corrupt or has no Python equivalent. `path` locates the member."""

    code = "ERR_PLASMID_DECODE"

    def __init__(self, what: str, path: str) -> None:
        super().__init__(f"{path}: {what}")
        self.path = path


BY_CODE: dict[str, type[StoreError]] = {kind.code: kind for kind in StoreError.__subclasses__()}
"""The class for each `ERR_PLASMID_<name>`, where the name is from PLASMID_ERRORS in plasmid.h."""
BY_CODE |= {
    "ERR_PLASMID_SPILL_LIMIT": SpillError,
    "ERR_PLASMID_NO_VIEW": OutOfMemoryError,
    "ERR_PLASMID_CONFLICT": NameTakenError,
}
