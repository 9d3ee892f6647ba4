"""Writes the `pyarrow-*` and `polars-*` files. Run it in this directory, with both installed."""

from decimal import Decimal

import polars as pl
import pyarrow as pa


def write(name: str, table: pa.Table, **options: object) -> None:
    new = pa.ipc.new_file if name.endswith(".arrow") else pa.ipc.new_stream
    with new(f"pyarrow-{name}", table.schema, options=pa.ipc.IpcWriteOptions(**options)) as writer:
        writer.write_table(table)


def encoded(indexes: list, values: object) -> pa.Array:
    return pa.DictionaryArray.from_arrays(pa.array(indexes, pa.int8()), values)


long = "a string that does not fit into a view"
types = pa.table(
    {
        "null": pa.nulls(3),
        "view": pa.array([long, None, "short"], pa.string_view()),
        "list view": pa.array([[1, 2], None, []], pa.list_view(pa.int8())),
        "large list view": pa.array([["a"], None, []], pa.large_list_view(pa.large_string())),
        "runs": pa.RunEndEncodedArray.from_arrays(pa.array([2, 3], pa.int64()), ["a", "b"]),
        "union": pa.UnionArray.from_dense(
            pa.array([5, 9, 5], pa.int8()),
            pa.array([0, 0, 1], pa.int32()),
            [pa.array([1.5, None]), pa.array(["x"])],
            type_codes=[5, 9],
        ),
        "map": pa.array([[("k", 1)], None, []], pa.map_(pa.string(), pa.int8(), keys_sorted=True)),
        "decimal 32": pa.array([Decimal("2.5"), None, Decimal("-1")], pa.decimal32(5, 1)),
        "hundreds": pa.array([Decimal(1200), None, Decimal(-300)], pa.decimal128(5, -2)),
        "no bytes": pa.array([b"", None, b""], pa.binary(0)),
        "no fields": pa.array([{}, None, {}], pa.struct([])),
        "dictionary": encoded([1, None, 0], ["a", "b"]),
        "nested dictionary": encoded(
            [1, 0, None], pa.StructArray.from_arrays([encoded([1, 0], [[1], [2, 3]])], ["d"])
        ),
    }
)
write("types.arrows", types)
write("types-lz4.arrow", types, compression="lz4")
write("types-zstd.arrows", types, compression="zstd")
write("types-v4.arrows", types, use_legacy_format=True, metadata_version=pa.ipc.MetadataVersion.V4)

# 240 KB in one buffer, which takes several linked blocks.
write(
    "blocks-lz4.arrows",
    pa.table({"x": pa.array([i % 100 for i in range(60_000)], pa.int32())}),
    compression="lz4",
)

lists = pa.array([[1], [2, 3], None, [4]])
write(
    "deltas.arrows",
    pa.table({"x": pa.chunked_array([encoded([1, 0], lists[:2]), encoded([3, None, 1], lists)])}),
    emit_dictionary_deltas=True,
)
write(
    "replaced.arrows",
    pa.table(
        {"x": pa.chunked_array([encoded([1, 0], lists[:2]), encoded([2, None, 0], lists[1:])])}
    ),
)

fields = [
    pa.field("id", pa.int8(), nullable=False, metadata={"first": "1"}),
    pa.field("id", pa.string(), metadata={"second": "2"}),
    pa.field("__proto__", pa.bool_()),
    pa.field("", pa.dictionary(pa.uint8(), pa.int64(), ordered=True)),
]
columns = [
    [1],
    ["a"],
    [True],
    pa.DictionaryArray.from_arrays(pa.array([0], pa.uint8()), [2**62], ordered=True),
]
write(
    "names.arrows",
    pa.table(columns, schema=pa.schema(fields, {"text": "é", "binary": b"\x80\x04\xff"})),
)

# Its frames have checksums.
pl.DataFrame({"s": [long * 9, None, "b"]}).write_ipc("polars-lz4.arrow", compression="lz4")

# Not a type of Arrow's specification.
pl.DataFrame({"id": pl.Series([1, 2], dtype=pl.Int128)}).write_ipc("polars-int128.arrow")

with pa.OSFile("pyarrow-tensor.bin", "wb") as file:
    pa.ipc.write_tensor(pa.Tensor.from_numpy(pa.array([0, 1, 2, 3]).to_numpy()), file)
