"""Prints the public surface of the plasmid_store package on PYTHONPATH, one fact per line."""

import inspect
from collections.abc import Iterator

import plasmid_store


def member_facts(owner: type, path: str) -> Iterator[str]:
    own = [base for base in owner.__mro__ if base.__module__.startswith("plasmid_store")]
    for base in owner.__mro__[1:]:
        yield f"{path} extends {base.__name__}"
    for name in {name for base in own for name in vars(base)}:
        member = getattr(owner, name)
        is_function = inspect.isfunction(member) or inspect.ismethod(member)
        is_protocol = is_function and name.endswith("__") and name != "__init__"
        if name.startswith("_") and not is_protocol:
            continue
        yield f"{path}.{name}"
        if name == "code":
            yield f"{path}.code = {member}"
        if is_function and not is_protocol:
            for index, parameter in enumerate(inspect.signature(member).parameters.values()):
                position = "*" if parameter.kind is parameter.KEYWORD_ONLY else index
                default = "" if parameter.default is parameter.empty else f"={parameter.default!r}"
                yield f"{path}.{name}({position}: {parameter.name}{default})"


for export in plasmid_store.__all__:
    value = getattr(plasmid_store, export)
    print(export)
    if inspect.isclass(value):
        print(*member_facts(value, export), sep="\n")
