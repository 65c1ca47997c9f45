"""Writes Delta tables with delta-rs, and beside each version the rows that delta-rs reads."""

import datetime
import json
import struct
import sys
import urllib.parse
import uuid
import zlib
from pathlib import Path

import pyarrow as pa
import pyarrow.parquet as pq
from deltalake import DeltaTable, QueryBuilder, write_deltalake

ROOT = Path(sys.argv[1])
SITES = ["a b", "x/y=1", "50%+", "zürich", None]


def users(first, end, **more):
    ids = range(first, end)
    return pa.table({"id": ids, "site": [SITES[i % 5] for i in ids], "name": [f"u{i}" for i in ids], **more})


def expect(path):
    """Saves the column names and the rows of the latest version."""
    table = DeltaTable(path)
    rows = pa.table(QueryBuilder().register("t", table).execute("select * from t").read_all())
    lines = [rows.column_names] + [["null" if v is None else str(v) for v in r.values()] for r in rows.to_pylist()]
    text = "".join("\t".join(line) + "\n" for line in lines)
    (ROOT / f"{path.name}-{table.version()}.txt").write_text(text, encoding="utf-8")


def history(path):
    for change in [
        lambda: write_deltalake(path, users(0, 1000), partition_by=["site"]),
        lambda: DeltaTable(path).delete("id < 400"),
        lambda: DeltaTable(path).update({"name": "'renamed'"}, predicate="id % 7 = 0"),
        lambda: write_deltalake(path, users(2000, 2500), mode="overwrite"),
        lambda: DeltaTable(path).create_checkpoint(),
        lambda: write_deltalake(path, users(3000, 3100, tag=["new"] * 100), mode="append", schema_mode="merge"),
        lambda: DeltaTable(path).optimize.compact(),
        lambda: DeltaTable(path).delete("id % 3 = 0"),
    ]:
        change()
        expect(path)


# delta-rs reads deletion vectors and mapped columns, but does not write them. These two logs follow the protocol.


def commit(path, rows, feature, settings, columns, **add):
    pq.write_table(rows, path / "part.parquet", row_group_size=300)
    fields = [{"name": name, "type": kind, "nullable": True, "metadata": notes} for name, kind, notes in columns]
    actions = {
        "protocol": {"minReaderVersion": 3, "minWriterVersion": 7, "readerFeatures": [feature],
                     "writerFeatures": [feature]},
        "metaData": {"id": str(uuid.UUID(int=1)), "format": {"provider": "parquet", "options": {}},
                     "schemaString": json.dumps({"type": "struct", "fields": fields}), "partitionColumns": [],
                     "configuration": settings},
        "add": {"path": "part.parquet", "partitionValues": {}, "size": (path / "part.parquet").stat().st_size,
                "modificationTime": 1, "dataChange": True, "stats": json.dumps({"numRecords": len(rows)}), **add},
    }
    (path / "_delta_log").mkdir()
    (path / "_delta_log" / f"{0:020}.json").write_text("".join(json.dumps({k: v}) + "\n" for k, v in actions.items()))
    expect(path)


def vectors(path):
    deleted = sorted({0, 1, 999, *range(290, 610), *range(5, 1000, 11)})
    # Delta's magic number, one bucket, and a Roaring bitmap with one array container.
    bitmap = struct.pack(f"<IQI IIHHI {len(deleted)}H", 1681511377, 1, 0, 12346, 1, 0, len(deleted) - 1, 16, *deleted)
    content = struct.pack(">BI", 1, len(bitmap)) + bitmap + struct.pack(">I", zlib.crc32(bitmap))
    (path / f"deletion_vector_{uuid.UUID(int=0)}.bin").write_bytes(content)
    vector = {"storageType": "u", "pathOrInlineDv": "0" * 20, "offset": 1, "sizeInBytes": len(bitmap),
              "cardinality": len(deleted)}
    commit(path, users(0, 1000), "deletionVectors", {"delta.enableDeletionVectors": "true"},
           [("id", "long", {}), ("site", "string", {}), ("name", "string", {})], deletionVector=vector)


def mapped(path):
    """The column "site" was dropped, and "name" was then renamed to "site"."""
    def stored(number, name):
        return {"delta.columnMapping.id": number, "delta.columnMapping.physicalName": name}

    commit(path, users(0, 500).rename_columns(["col-1", "site", "name"]), "columnMapping",
           {"delta.columnMapping.mode": "name", "delta.columnMapping.maxColumnId": "3"},
           [("id", "long", stored(1, "col-1")), ("site", "string", stored(3, "name"))])


def scattered(path):
    """A table of days whose files lie in directories that say nothing, or something wrong."""
    days = [datetime.datetime(2025 + i % 2, 1, 2) for i in range(10)]
    write_deltalake(path, users(0, 10, day=pa.array(days, pa.timestamp("us", "UTC"))), partition_by=["day", "site"])
    log = path / "_delta_log" / f"{0:020}.json"
    actions = [json.loads(line) for line in log.read_text(encoding="utf-8").splitlines()]
    for number, action in enumerate(action["add"] for action in actions if "add" in action):
        moved = f"{'day=2026-01-02' if number % 3 else 'aL'}/{number}.parquet"
        (path / moved).parent.mkdir(exist_ok=True)
        (path / urllib.parse.unquote(action["path"])).rename(path / moved)
        action["path"] = moved
    log.write_text("".join(json.dumps(action) + "\n" for action in actions))


def widened(path):
    """The table has timestamps where its file has dates, and a struct with mapped fields."""
    def stored(number, name):
        return {"delta.columnMapping.id": number, "delta.columnMapping.physicalName": name}

    user = {"type": "struct", "fields": [{"name": "age", "type": "long", "nullable": True, "metadata": stored(3, "c3")}]}
    commit(path, pa.table({"c1": [datetime.date(1970, 1, 2)], "c2": [{"c3": 7}]}), "columnMapping",
           {"delta.columnMapping.mode": "name", "delta.columnMapping.maxColumnId": "3"},
           [("seen", "timestamp", stored(1, "c1")), ("user", user, stored(2, "c2"))])


def void(path):
    """A column without values, which Spark gives the type "void". Version 1 has a checkpoint."""
    write_deltalake(path, users(0, 10, nothing=pa.nulls(10, pa.string())))
    log = path / "_delta_log" / f"{0:020}.json"
    actions = [json.loads(line) for line in log.read_text(encoding="utf-8").splitlines()]
    pq.write_table(users(0, 10), path / "part.parquet")
    for action in actions:
        if "add" in action:
            action["add"].update(path="part.parquet", size=(path / "part.parquet").stat().st_size)
    log.write_text("".join(json.dumps(action) + "\n" for action in actions))
    expect(path)
    write_deltalake(path, users(10, 20), mode="append", schema_mode="merge")
    DeltaTable(path).create_checkpoint()
    expect(path)

    def voided(schema):
        parsed = json.loads(schema)
        parsed["fields"][-1]["type"] = "void"
        return json.dumps(parsed)

    for action in actions:
        if "metaData" in action:
            action["metaData"]["schemaString"] = voided(action["metaData"]["schemaString"])
    log.write_text("".join(json.dumps(action) + "\n" for action in actions))
    checkpoint = path / "_delta_log" / f"{1:020}.checkpoint.parquet"
    stored = pq.read_table(checkpoint)
    column = stored["metaData"].to_pylist()
    for metadata in filter(None, column):
        metadata["schemaString"] = voided(metadata["schemaString"])
    field = stored.schema.field("metaData")
    pq.write_table(stored.set_column(stored.schema.get_field_index("metaData"), field, pa.array(column, field.type)),
                   checkpoint)


for write in history, vectors, mapped, scattered, widened, void:
    (ROOT / write.__name__).mkdir()
    write(ROOT / write.__name__)
