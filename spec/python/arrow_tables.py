"""Tables with every Arrow type that pyarrow, pandas, polars and DuckDB produce."""

import datetime as dt
from decimal import Decimal

import numpy as np
import pyarrow as pa

LONG = "a text that does not fit into a view"
NUMBERS = [1, None, 3]


def columns():
    """Three rows of each type, one of them null."""
    lists = [[1, None], None, []]
    texts = [LONG, None, "é"]
    decimals = [Decimal("2.53"), None, Decimal("-0.01")]
    pair = pa.struct([("a", pa.int32()), pa.field("b", pa.string(), metadata={"k": "v"})])
    ids, members = pa.array([3, 7, 3], pa.int8()), [pa.array(NUMBERS), pa.array(texts)]
    typed = [
        *((NUMBERS, f"{sign}int{bits}") for sign in ("", "u") for bits in (8, 16, 32, 64)),
        *((NUMBERS, name) for name in "float32 float64 date32 time32[s] time64[ns]".split()),
        *((texts, name) for name in "string large_string string_view".split()),
        *((texts, name) for name in "binary large_binary binary_view".split()),
        *((lists, kind(pa.int16())) for kind in (pa.list_, pa.large_list)),
        *((lists, kind(pa.int16())) for kind in (pa.list_view, pa.large_list_view)),
        *((decimals, kind(9, 2)) for kind in (pa.decimal32, pa.decimal64)),
        *((decimals, kind(30, 2)) for kind in (pa.decimal128, pa.decimal256)),
        ([None] * 3, "null"),
        ([True, None, False], "bool"),
        ([0, None, 86_400_000], "date64"),
        (NUMBERS, pa.duration("us")),
        (NUMBERS, pa.timestamp("s")),
        ([2**60 + 1, None, 0], pa.timestamp("ns", "Europe/Berlin")),
        ([(1, 2, 3), None, (0, 0, -1)], pa.month_day_nano_interval()),
        ([b"ab", None, b"cd"], pa.binary(2)),
        ([[1, 2], None, [3, None]], pa.list_(pa.int8(), 2)),
        ([[{"a": 1, "b": LONG}], None, [None]], pa.list_(pair)),
        ([[("k", 1)], None, []], pa.map_(pa.string(), pa.int8())),
        (texts, pa.dictionary(pa.int8(), pa.string(), ordered=True)),
        ([texts, None, []], pa.list_(pa.dictionary(pa.int32(), pa.string()))),
        ([b"0123456789abcdef", None, bytes(16)], pa.uuid()),
        (["a", "a", None], pa.run_end_encoded(pa.int32(), pa.string())),
    ]
    return [
        *(pa.array(values, kind) for values, kind in typed),
        pa.array(np.array([0.5, 1, 2], np.float16)),
        pa.FixedShapeTensorArray.from_numpy_ndarray(np.arange(12.0).reshape(3, 2, 2)),
        pa.UnionArray.from_sparse(ids, members, type_codes=[3, 7]),
        pa.UnionArray.from_dense(ids, pa.array([0, 0, 1], pa.int32()), members, type_codes=[3, 7]),
    ]


def of_pyarrow():
    """Tables by their names: one for each type, and some of special shapes."""
    numbers = pa.table({"id": np.arange(20_000) + 2**60, "text": list(map(str, range(20_000)))})
    words = [pa.array(part).dictionary_encode() for part in (["a", "b"], ["c"])]
    return {
        **{
            str(each.type): pa.table({"x": pa.chunked_array([each, each[1:]])})
            for each in columns()
        },
        "large": numbers.replace_schema_metadata({"source": "é", "binary": b"\x80\xff"}),
        "slice": numbers.slice(12_345, 3),
        "many batches": pa.Table.from_batches(numbers.to_batches(200)),
        "no rows": numbers.schema.empty_table(),
        "no columns": pa.table({}),
        "replaced dictionary": pa.table({"x": pa.chunked_array(words)}),
    }


def of_changing_dictionaries():
    """Columns by their names, whose batches have different dictionaries of each type."""

    def encoded(values):
        indexes = [*reversed(range(len(values))), None]
        return pa.DictionaryArray.from_arrays(pa.array(indexes, pa.int8()), values)

    def nested(values):
        """Puts the values into lists that start in the middle of a bitmap's bytes."""
        many = pa.concat_arrays([values] * 7)
        return pa.ListArray.from_arrays([1, 3, 14, 19], many)

    # Concatenated views have several data buffers.
    views = pa.concat_arrays([pa.array([LONG + end], pa.string_view()) for end in "abc"])
    overlapping = pa.ListViewArray.from_arrays([2, 0, 1], [2, 4, 0], [1, 2, None, 4])
    # pyarrow cannot read back a dictionary of these.
    excluded = (pa.DictionaryType, pa.BaseExtensionType)
    plain = [each for each in columns() if not isinstance(each.type, excluded)]
    inner = [
        pa.StructArray.from_arrays([encoded(each[:2])], ["d"]) for each in (views, overlapping)
    ]
    kinds = [*plain, views, overlapping, *inner]
    return {
        f"{i} {values.type}": pa.chunked_array(map(encoded, [values[1:], values[:2], values]))
        for i, values in enumerate([*kinds, *map(nested, kinds)])
    }


def of_other_libraries():
    """Values by their names, each with the rows that it must have in a store."""
    import duckdb
    import pandas as pd
    import polars as pl

    big, at = 2**60 + 1, dt.datetime(2024, 1, 1, tzinfo=dt.timezone.utc)
    rows = [
        {"id": big, "text": LONG, "kind": "a", "at": at},
        dict.fromkeys("id text kind at".split()),
    ]
    data = {key: [row[key] for row in rows] for key in rows[0]}
    frame = pd.DataFrame({**data, "id": pd.array(data["id"]), "kind": pd.Categorical(data["kind"])})
    series = pd.Series([big], index=pd.Index(["x"], name="key"), name="id")
    table = pa.table(data)
    return {
        "pandas": (frame, rows),
        "pandas Series": (series, [{"id": big, "key": "x"}]),
        "polars": (pl.DataFrame(data, schema_overrides={"kind": pl.Categorical}), rows),
        "polars Series": (pl.Series("id", [big, None]), [{"id": big}, {"id": None}]),
        "polars structs": (pl.Series([{"a": 1}, None]), [{"value": {"a": 1}}, {"value": None}]),
        "DuckDB": (duckdb.sql(f"select {big} id, [1.5] list"), [{"id": big, "list": [1.5]}]),
        "RecordBatch": (table.to_batches()[0], rows),
        "RecordBatchReader": (table.to_reader(), rows),
        "ChunkedArray": (
            pa.chunked_array([[{"a": 1}], [None]]),
            [{"value": {"a": 1}}, {"value": None}],
        ),
    }


def is_mapped(table):
    """Whether every buffer of the table lies in a mapping of a store's file."""
    with open("/proc/self/maps") as maps:
        spans = [line.split()[0].split("-") for line in maps if "plasmid" in line.split()[-1]]
    chunks = [chunk for column in table.columns for chunk in column.chunks]
    addresses = [buffer.address for chunk in chunks for buffer in chunk.buffers() if buffer]
    return all(any(int(a, 16) <= at < int(b, 16) for a, b in spans) for at in addresses)
