"""Decodes messages of Plasmid's codec, without dependencies. See docs/internals/format.md.

    value = decode(message)          # bytes; pass buffers=[...] for out-of-band buffers
    entries(value)                   # the contents of a SharedMap, SharedSet or SharedList
    python3 plasmid_decode.py FILE   # prints the value, or a collection's entries

Arrays become `Array` (a list), plain objects `Object` (a dict), and all other objects `JsValue`.
Shared references and cycles are preserved. Serialized code (types 80 to 83) is rejected. To access
stores with native Python types, use `python/plasmid_store`.
"""

import contextlib
import functools
import struct
import sys


class DecodeError(Exception):
    """The bytes are not a valid message, or contain an unsupported type."""


class JsValue:
    """An object with no Python equivalent. `type` names it; other attributes hold its contents."""

    cls, extra = None, ()

    def __init__(self, type, **fields):
        self.type = type
        self.__dict__.update(fields)

    def __repr__(self):
        return f"<{self.type} {', '.join(k for k in self.__dict__ if k != 'type')}>"


class Array(list):
    """A JavaScript array, in which `HOLE` marks a missing element.

    `extra` lists the array's named properties as (key, is_enumerable, value).
    """

    cls, extra = None, ()


class Object(dict):
    """A plain object."""

    cls, extra = None, ()


class BigInt(int):
    """A JavaScript BigInt."""


class Symbol(tuple):
    """A JavaScript symbol: (0, key) if it is registered, or (1, name) if it is well-known."""


UNDEFINED, HOLE, PENDING = object(), object(), object()
KINDS = (
    "Int8Array Uint8Array Uint8ClampedArray Int16Array Uint16Array Int32Array Uint32Array "
    "Float16Array Float32Array Float64Array BigInt64Array BigUint64Array DataView Buffer".split()
)
WIDTHS = [1, 1, 1, 2, 2, 4, 4, 2, 4, 8, 8, 8, 1, 1]
LETTERS = {0: "b", 1: "B", 3: "h", 4: "H", 5: "i", 6: "I", 9: "d"}
# Extension types whose payload is just one array (LISTS) or one map (MAPS).
LISTS = {
    43: "RegExp",
    44: "boxed",
    48: "URL",
    49: "URLSearchParams",
    50: "Headers",
    51: "Temporal",
    52: "Blob",
    53: "reduced",
    54: "serialized",
    55: "DOMException",
    56: "rawJSON",
    57: "QuotaExceededError",
}
MAPS = {41: "instance", 42: "Error"}


def decode(message, buffers=(), references=()):
    """Decodes a message. Raises DecodeError."""
    with decoding():
        return Decoder(bytes(message), buffers, references).message()


def is_collection(value):
    """Whether a decoded value is a SharedMap, SharedSet or SharedList."""
    is_reduced = isinstance(value, JsValue) and value.type == "reduced" and value.parts
    return is_reduced and getattr(value.parts[0], "module", None) == "plasmid-store/collections"


def entries(collection):
    """Decodes a whole collection: (key, value) pairs, members or elements. Raises DecodeError."""
    with decoding():
        builder, (layout,) = collection.parts
        if layout["version"] not in (1, 2):
            raise DecodeError(f"unsupported collection version {layout['version']}")
        items = [Item(layout, "entries", i).values() for i in range(layout["entries"][0].length)]
        if builder.name == "SharedMap":
            return [(key, value) for key, value in items]
        return [value for (value,) in items]


@contextlib.contextmanager
def decoding():
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(max(limit, 20000))
    try:
        yield
    except (
        ArithmeticError,
        AttributeError,
        LookupError,
        MemoryError,
        RecursionError,
        TypeError,
        ValueError,
        struct.error,
    ) as error:
        # Input is not validated up front. Malformed data, such as a string in place of a length,
        # raises a built-in error where it is used.
        raise DecodeError(str(error)) from error
    finally:
        sys.setrecursionlimit(limit)


class Table(dict):
    """Numbers its items from 0, and starts again after `size` of them."""

    def __init__(self, size):
        self.size, self.count = size, 0

    def add(self, item):
        self[self.count % self.size] = item
        self.count += 1
        return item


class Decoder:
    def __init__(self, data, buffers, references):
        self.data, self.p, self.buffers, self.references = data, 0, buffers, references
        self.objects = []
        self.graph = False
        self.version = 1
        # The tables of format 2.
        self.texts, self.shapes, self.slots = Table(65536), Table(4096), Table(24)

    def fail(self, reason):
        raise DecodeError(f"{reason} (before byte {self.p})")

    def take(self, size):
        if size > len(self.data) - self.p:
            self.fail("the message is truncated")
        self.p += size
        return self.data[self.p - size : self.p]

    def uint(self, size):
        return int.from_bytes(self.take(size), "big")

    def message(self):
        if self.data[:1] in (b"\xc7", b"\xc8", b"\xc9"):
            size, code = self.header(self.uint(1))
            if code == 127:
                is_whole = size == len(self.data) - self.p
                self.version = self.uint(1)
                flags = self.uint(1) if self.version == 2 else 1
                if not is_whole or self.version not in (1, 2) or flags > 1:
                    self.fail("the header has a wrong size or an unsupported version")
                self.graph = flags == 1
            else:
                self.p = 0
        value = self.value()
        if self.p != len(self.data):
            self.fail("trailing bytes after the value")
        return value

    def register(self, obj):
        """Assigns the next back-reference index to an object."""
        self.objects.append(obj)
        return obj

    def value(self, hole=False, numbered=True):
        lead = self.uint(1)
        if lead < 0x80:
            return lead
        if lead < 0x90:
            return self.object(lead & 15)
        if lead < 0xA0:
            return self.array(lead & 15)
        if lead < 0xC0:
            return self.text(self.take(lead & 31).decode(), numbered)
        if lead >= 0xE0:
            return (
                self.shaped(*self.slots[lead - 0xE0]) if lead - 0xE0 in self.slots else lead - 256
            )
        if lead in (0xC0, 0xC2, 0xC3):
            return {0xC0: None, 0xC2: False, 0xC3: True}[lead]
        if 0xC4 <= lead <= 0xC6:
            return self.own_view(1, self.take(self.uint(1 << lead - 0xC4)))
        if lead in (0xCA, 0xCB):
            return struct.unpack(
                ">f" if lead == 0xCA else ">d", self.take(4 if lead == 0xCA else 8)
            )[0]
        if 0xCC <= lead <= 0xD3:
            size = 1 << (lead - 0xCC & 3)
            value = int.from_bytes(self.take(size), "big", signed=lead >= 0xD0)
            return value if abs(value) < 2**53 else BigInt(value)
        if 0xD9 <= lead <= 0xDB:
            return self.text(self.take(self.uint(1 << lead - 0xD9)).decode(), numbered)
        if 0xDC <= lead <= 0xDF:
            count = self.uint(2 if lead % 2 == 0 else 4)
            return self.array(count) if lead < 0xDE else self.object(count)
        if lead == 0xC1:
            self.need_format_2("a byte that MessagePack never uses")
            return self.shaped(*self.slots.add(self.shapes[self.value()]))
        return self.extension(lead, hole, numbered)

    def need_format_2(self, what):
        if self.version == 1:
            self.fail(f"{what}, in a message of format 1")

    def text(self, text, numbered):
        return self.texts.add(text) if numbered else text

    def define(self, code, entries):
        """Adds the shape of an object that has ended. `code` is its extension type, or None."""
        head = entries[:1] if code == 41 else []
        if 0 < len(entries) - len(head) <= 4096:
            self.shapes.add((code, head, [key for key, _ in entries[len(head) :]]))

    def shaped(self, code, head, keys):
        """Reads a shaped object. `head` has the entry with an instance's class."""
        result = self.register(Object() if code is None else JsValue(MAPS.get(code, "null")))
        entries = [(key, self.value()) for key in keys]
        if code is None:
            result.update(entries)
        elif code == 23:
            result.members = dict(entries)
        else:
            result.entries = head + entries
        return result

    def array(self, count):
        result = self.register(Array())
        for _ in range(count):
            result.append(self.value(hole=True))
        return result

    def object(self, count):
        result = self.register(Object())
        read_key = self.string if self.graph or self.version == 2 else self.value
        entries = [(read_key(), self.value()) for _ in range(count)]
        if not all(isinstance(key, str) for key, _ in entries):
            return JsValue("Map", entries=entries)
        result.update(entries)
        self.define(None, entries)
        return result

    def string(self):
        """Reads a string that takes no number."""
        value = self.value(numbered=False)
        return value if isinstance(value, str) else self.fail("expected a string")

    def header(self, lead):
        """Reads the size and type of an extension."""
        size = 1 << lead - 0xD4 if lead >= 0xD4 else self.uint(1 << lead - 0xC7)
        return size, self.uint(1)

    def extension(self, lead, hole, numbered):
        size, code = self.header(lead)
        end = self.p + size
        if end > len(self.data):
            self.fail("the message is truncated")
        if code == 0:
            value = {b"\0": UNDEFINED, b"\1": HOLE if hole else None}.get(
                self.take(size)
            ) or self.fail("unknown constant")
        elif code == 2:
            value = self.text(self.take(size).decode("utf-16-le", "surrogatepass"), numbered)
        elif code in LISTS or code in MAPS:
            value = self.register(JsValue(LISTS.get(code) or MAPS[code]))
            if code in LISTS:
                value.parts = self.parts()
            else:
                value.entries = self.entries()
            if code == 41:
                self.define(code, value.entries)
        else:
            what = (
                f"extension type {code}, which is code"
                if 80 <= code <= 83
                else f"unknown extension type {code}"
            )
            read = getattr(self, f"type_{code}", None) or self.fail(what)
            value = read(size, end)
        if self.p != end:
            self.fail(f"extension type {code} does not match its declared size")
        return value

    def count(self, fix, lead16):
        lead = self.uint(1)
        if fix <= lead < fix + 16:
            return lead - fix
        return (
            self.uint(2)
            if lead == lead16
            else self.uint(4)
            if lead == lead16 + 1
            else self.fail("unexpected container type")
        )

    def parts(self):
        """Reads an array inside an extension. Such an array gets no back-reference index."""
        return [self.value() for _ in range(self.count(0x90, 0xDC))]

    def entries(self):
        return [(self.value(), self.value()) for _ in range(self.count(0x80, 0xDE))]

    def type_1(self, size, _):
        return BigInt(int.from_bytes(self.take(size), "big", signed=True))

    def type_3(self, size, _):
        return self.back_reference(self.uint(size))

    def back_reference(self, index):
        if not self.graph or index >= len(self.objects) or self.objects[index] is PENDING:
            self.fail(f"invalid back-reference {index}")
        return self.objects[index]

    def type_4(self, size, _):
        return self.table_entry(self.references, size)

    def table_entry(self, table, size):
        index = self.uint(size)
        return table[index] if index < len(table) else self.fail(f"missing table entry {index}")

    def type_10(self, size, _):
        return Symbol((self.uint(1), self.string()))

    def type_11(self, size, _):
        parts = self.parts()
        if len(parts) < 4 or len(parts) != 4 + 2 * len(parts[3]) or not hasattr(parts[0], "extra"):
            self.fail("malformed object with extra properties")
        result, result.cls = parts[0], parts[1]
        result.extra = [
            (parts[4 + 2 * i], int(flags) & 2 != 0, parts[5 + 2 * i])
            for i, flags in enumerate(parts[3])
        ]
        return result

    def type_13(self, size, _):
        self.need_format_2("a repeated string")
        return self.texts[self.uint(size)]

    def type_16(self, size, _):
        return self.register(JsValue("Date", ms=None))

    def type_255(self, size, _):
        data = self.take(size)
        if size == 4:
            seconds, nanos = int.from_bytes(data, "big"), 0
        elif size == 8:
            nanos, seconds = divmod(int.from_bytes(data, "big"), 1 << 34)
        elif size == 12:
            nanos, seconds = struct.unpack(">Iq", data)
        else:
            self.fail("a timestamp has 4, 8 or 12 bytes")
        return self.register(JsValue("Date", ms=seconds * 1000 + nanos // 10**6))

    def type_17(self, size, _):
        return self.register(JsValue("ArrayBuffer", bytes=self.take(size)))

    def type_18(self, size, _):
        return self.register(
            JsValue("ArrayBuffer", bytes=bytes(self.table_entry(self.buffers, size)))
        )

    def type_45(self, size, end):
        max_length = self.value()
        return self.register(JsValue("ArrayBuffer", most=max_length, bytes=self.take(end - self.p)))

    def own_view(self, kind, data):
        result = self.register(
            JsValue(KINDS[kind], offset=0, length=len(data) // WIDTHS[kind], tracks=False)
        )
        result.buffer = self.register(JsValue("ArrayBuffer", bytes=data))
        return result

    def type_19(self, size, _):
        result = self.register(JsValue(KINDS[self.uint(1)], tracks=False))
        result.offset, result.length, result.buffer = self.value(), self.value(), self.value()
        return result

    def type_20(self, size, _):
        return self.own_view(self.uint(1), self.take(size - 1))

    def type_46(self, size, _):
        kind = self.uint(1)
        result = self.register(JsValue(KINDS[kind], tracks=True))
        result.offset, result.buffer = self.value(), self.value()
        result.length = (len(result.buffer.bytes) - result.offset) // WIDTHS[kind]
        return result

    def type_21(self, size, _):
        result = self.register(JsValue("Map"))
        result.entries = self.entries()
        return result

    def type_22(self, size, _):
        result = self.register(JsValue("Set"))
        result.members = self.parts()
        return result

    def type_23(self, size, _):
        result = self.register(JsValue("null"))
        entries = self.entries()
        result.members = dict(entries)
        self.define(23, entries)
        return result

    def type_24(self, size, _):
        result = self.register(JsValue("SparseArray"))
        (_, result.length), *result.elements = self.entries()
        return result

    def type_40(self, size, end):
        result = self.register(JsValue("name", name=None, module=None))
        result.name = self.string()
        result.module = self.string() if self.p < end else None
        return result

    def type_25(self, size, _):
        result = self.register(Array())
        result.extend(self.list())
        return result

    def type_26(self, size, _):
        result = self.register(JsValue("Map"))
        keys = self.list()
        result.entries = list(zip(keys, self.list()))
        return result

    def type_27(self, size, _):
        result = self.register(JsValue("Set"))
        result.members = self.list()
        return result

    def list(self):
        """Reads a packed list or a plain array."""
        lead = self.data[self.p] if self.p < len(self.data) else 0
        if not (0xC7 <= lead <= 0xC9 or 0xD4 <= lead <= 0xD8):
            return self.parts()
        self.p += 1
        size, code = self.header(lead)
        end = self.p + size
        if code == 6:
            return self.strings()
        if code == 8:
            return self.records()
        if code == 12:
            return self.arrays()
        if 123 <= code <= 125:
            self.need_format_2(f"extension type {code}")
            return (self.dictionary, self.tuples, self.split)[code - 123]()
        kind = self.uint(1)
        items = list(
            struct.unpack(f"<{(size - 1) // WIDTHS[kind]}{LETTERS[kind]}", self.take(end - self.p))
        )
        if code == 5:
            return items
        if code == 7:
            scale = 1000 if kind == 6 else 1
            return [
                self.register(JsValue("Date", ms=None if ms != ms else int(ms) * scale))
                for ms in items
            ]
        if code == 9:
            return [None if n == 256 ** WIDTHS[kind] - 1 else self.back_reference(n) for n in items]
        return self.fail(f"extension type {code} where a packed list is expected")

    def lengths(self):
        kind, count = self.uint(1), self.value()
        none = 256 ** WIDTHS[kind] - 1
        lengths = struct.unpack(f"<{count}{LETTERS[kind]}", self.take(count * WIDTHS[kind]))
        return [None if length == none else length for length in lengths]

    def arrays(self):
        lengths, at = self.lengths(), 0
        result = [None if length is None else self.register(Array()) for length in lengths]
        elements = self.list()
        for array, length in zip(result, lengths):
            if array is not None:
                array.extend(elements[at : at + length])
                at += length
        if at != len(elements):
            self.fail("the array lengths do not match the element count")
        return result

    def strings(self):
        lengths = self.lengths()
        units, at, result = self.string().encode("utf-16-le"), 0, []
        for length in lengths:
            if length is None:
                result.append(None)
                continue
            result.append(units[at : at + length * 2].decode("utf-16-le", "surrogatepass"))
            at += length * 2
        return result

    def records(self):
        keys = [self.string() for _ in range(self.count(0x90, 0xDC))]
        return self.rows(keys, lambda: Object.fromkeys(keys))

    def tuples(self):
        width = self.value()
        return self.rows(range(width), lambda: Array([None] * width))

    def rows(self, keys, create):
        """Reads the count and the columns of records or tuples."""
        count = self.value()
        if not keys or count * len(keys) > len(self.data) - self.p:
            self.fail("more records than there are bytes")
        result = [self.register(create()) for _ in range(count)]
        for key in keys:
            for row, value in zip(result, self.column(count)):
                row[key] = value
        return result

    def column(self, count):
        column = self.list()
        return column if len(column) == count else self.fail("a list has the wrong length")

    def dictionary(self):
        entries = dict(enumerate(self.list()))
        return [entries[index] for index in self.list()]

    def split(self):
        count = self.value()
        data = self.take(max(0, (count + 7) // 8))
        bits = [data[n >> 3] >> (n & 7) & 1 for n in range(count)]
        lists = [iter(self.column(bits.count(bit))) for bit in (0, 1)]
        return [next(lists[bit]) for bit in bits]


def bytes_of(view):
    start, size = view.offset, view.length * WIDTHS[KINDS.index(view.type)]
    return memoryview(view.buffer.bytes)[start : start + size]


def locate(area, number):
    """Returns the bytes from the start of an area's item to the end of its chunk."""
    offsets, chunk_numbers, chunks = area
    (offset,) = struct.unpack_from("<I", bytes_of(offsets), 4 * number)
    return bytes_of(chunks[bytes_of(chunk_numbers)[number]])[offset:]


def date_of(ms):
    return JsValue("Date", ms=None if ms != ms else int(ms))


def split_kind(values):
    """Splits the contents of a shape or object into its kind, and the rest."""
    size = 0 if not values or isinstance(values[0], str) else 3 if values[0] & 4 else 1
    return values[:size] or [0], values[size:]


@functools.cache
def class_named(name, module):
    return JsValue("name", name=name, module=module)


def object_of(kind, members):
    if kind[0] & 4:
        value = JsValue("instance", entries=[(None, class_named(*kind[1:])), *members])
    else:
        value = JsValue("null", members=dict(members)) if kind[0] & 2 else Object(members)
    return value


class Item:
    """Reads an item of one of a collection's areas. `data` is what remains of its container."""

    def __init__(self, layout, area, number):
        self.layout, self.data = layout, locate(layout[area], number)
        self.data = self.take(self.varint())
        self.shared = ()

    def take(self, size):
        if size > len(self.data):
            raise DecodeError("a value in the collection is truncated")
        part, self.data = self.data[:size], self.data[size:]
        return part

    def varint(self):
        value = 0
        for shift in range(0, 35, 7):
            byte = self.take(1)[0]
            value |= (byte & 0x7F) << shift
            if byte < 0x80:
                return value
        raise DecodeError("a size in the collection has more than five bytes")

    def values(self):
        result = Array()
        while self.data:
            result.append(self.value())
        return result

    def value(self):
        tag = self.take(1)[0]
        if tag < 0x40:
            return tag
        if tag < 0x80:
            return str(self.take(tag & 63), "ascii")
        if tag < 0xC0:
            (string,) = Item(self.layout, "strings", (tag & 63) << 8 | self.take(1)[0]).values()
            return string
        if tag < 0xC4:
            return (None, UNDEFINED, False, True)[tag & 3]
        if tag == 0xCB:
            return self.shared[self.take(1)[0]]
        if tag == 0xCA:
            return date_of(*struct.unpack("<d", self.take(8)))
        if tag < 0xE0:
            code = "<" + "hidqd"[tag - 0xC4]
            (number,) = struct.unpack(code, self.take(struct.calcsize(code)))
            if tag == 0xC8:
                return date_of(number)
            return BigInt(number) if tag == 0xC7 else number
        self.data, rest = self.take(self.varint()), self.data
        result, self.data = self.payload(tag), rest
        return result

    def payload(self, tag):
        if tag < 0xE3:
            return str(self.data, ("ascii", "utf-8", "utf-16-le")[tag & 3], "surrogatepass")
        if tag == 0xE3:
            return BigInt(bytes(self.data), 16)
        if tag in (0xE4, 0xE8):
            return self.elements(self.varint())
        if tag == 0xE5:
            kind, names = split_kind(Item(self.layout, "shapes", self.varint()).values())
            return object_of(kind, list(zip(names, self.elements(len(names)))))
        if tag == 0xE6:
            kind, values = split_kind(self.values())
            return object_of(kind, [(values[i], values[i + 1]) for i in range(0, len(values), 2)])
        if tag == 0xE9:
            # The repeated objects follow the container that uses them.
            container_tag = self.take(1)[0]
            container = self.take(self.varint())
            self.shared, self.data = self.values(), container
            return self.payload(container_tag)
        if tag == 0xF0:
            return self.values()
        if tag != 0xE7:
            raise DecodeError(f"unknown tag {tag:#x} in the collection")
        buffers = [
            locate(self.layout["buffers"], self.varint())[: self.varint()]
            for _ in range(self.varint() >> 1)
        ]
        return decode(self.data, buffers, self.layout.get("refs", ()))

    def elements(self, count):
        self.take(4 * (max(count - 1, 0) // 16))  # the offset table
        result = self.values()
        if len(result) != count:
            raise DecodeError("a container in the collection has the wrong number of values")
        return result


if __name__ == "__main__":
    import pprint

    with open(sys.argv[1], "rb") as file:
        value = decode(file.read())
    pprint.pprint(entries(value) if is_collection(value) else value)
