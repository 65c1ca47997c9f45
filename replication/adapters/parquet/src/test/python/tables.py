"""Writes the files of PandasTest into the folder that is its argument.

Beside each table NAME, NAME.txt has the tool's own reading: one line for each row, with tabs between the values.
"""
import datetime
import decimal
import pathlib
import shutil
import struct
import sys
import uuid

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq

folder = pathlib.Path(sys.argv[1])
random = np.random.default_rng(1)
ROWS = 50_000


def show(value):
    if isinstance(value, (list, np.ndarray)):
        return "[" + ", ".join(map(show, value)) + "]"
    if value is None or value is pd.NaT:
        return "null"
    if isinstance(value, (float, bool)):
        return struct.pack(">d", value).hex()
    if isinstance(value, datetime.date):
        return str(pd.Timestamp(value).as_unit("ns").value)
    if isinstance(value, decimal.Decimal):
        return format(value, "f")
    return value.hex() if isinstance(value, bytes) else str(value)


def record(name, rows):
    lines = ("\t".join(map(show, row)) + "\n" for row in rows)
    (folder / f"{name}.txt").write_text("".join(lines), encoding="utf-8")


def target(name, file="part.parquet"):
    (folder / name).mkdir(exist_ok=True)
    return folder / name / file


def gaps(values):
    return [None if random.random() < 0.1 else value for value in values]


ids = np.arange(ROWS)
halves = np.arange(ROWS * 2, dtype=np.uint32).astype(np.uint16).view(np.float16)
halves = halves[~np.isnan(halves)][-ROWS:]
table = pa.table({
    "id": ids,
    "half": halves,
    "score": gaps(random.normal(size=ROWS).tolist()),
    "flag": gaps((ids % 3 == 0).tolist()),
    "small": (ids * 85_899).astype(np.uint32),
    "city": pa.array(gaps([f"Zürich {i % 97} 🙂" for i in ids])).dictionary_encode(),
    "key": pa.array([uuid.UUID(bytes=random.bytes(16)).bytes for _ in ids], pa.uuid()),
    "price": pa.array(gaps([decimal.Decimal(int(i) - 25_000).scaleb(-3) for i in ids]), pa.decimal128(30, 3)),
    "image": [random.bytes(i % 60) for i in ids],
    "day": [datetime.date(1950, 1, 1) + datetime.timedelta(int(i)) for i in ids],
    "seen": pa.array(random.integers(-10**18, 2 * 10**18, ROWS), pa.timestamp("ns", "Asia/Tokyo")),
    "tags": gaps([[f"t{j}" for j in range(i % 4)] for i in ids]),
    "vector": pa.array([random.normal(size=i % 20) for i in ids], pa.list_(pa.float32())),
    "user": gaps([{"age": None if i % 7 == 0 else int(i % 90), "home": {"zip": f"{i:05}"}} for i in ids]),
    "items": [[{"sku": int(i + j), "name": f"n{j}"} for j in range(i % 3)] for i in ids],
})
pq.write_table(table, target("default"))
pq.write_table(table, target("second_pages"), data_page_version="2.0", compression="zstd", row_group_size=17_000)
pq.write_table(table, target("indexed"), write_page_index=True, write_page_checksum=True, data_page_size=4_000, compression="lz4")
pq.write_table(table, target("deltas"), use_dictionary=False, compression="gzip", data_page_size=4_000,
               column_encoding={"id": "DELTA_BINARY_PACKED", "image": "DELTA_BYTE_ARRAY", "score": "BYTE_STREAM_SPLIT"})
pq.write_table(table, target("int96"), use_deprecated_int96_timestamps=True, compression="none")
for name in "default", "second_pages", "indexed", "deltas", "int96":
    read = pq.read_table(folder / name)
    if name != "default" and read.equals(pq.read_table(folder / "default")):
        shutil.copy(folder / "default.txt", folder / f"{name}.txt")
        continue
    columns = {column: read[column].to_pylist() for column in read.column_names}
    users, items = columns.pop("user"), columns.pop("items")
    record(name, zip(*columns.values(), (user and user["age"] for user in users),
                     (user and user["home"]["zip"] for user in users), ([item["sku"] for item in row] for row in items)))

# One table, written by several versions of pandas.
for number, unit in enumerate(["s", "ms", "us", "ns"]):
    times = pd.to_datetime(random.integers(0, 2 * 10**18, 100), utc=True).as_unit(unit)
    clicks = [1, 2] * 50 if number % 2 else [1.5, None] * 50
    frame = pd.DataFrame({"id": np.arange(100) + 100 * number, "at": times, "clicks": clicks})
    frame.to_parquet(target("units", f"{unit}.parquet"))
frames = pd.concat([pd.read_parquet(file).astype({"at": "datetime64[ns, UTC]"}) for file in (folder / "units").iterdir()])
record("units", ((row.id, row.at, None if np.isnan(row.clicks) else row.clicks) for row in frames.sort_values("id").itertuples()))

frame = pd.DataFrame({"id": ids[:600], "label": ids[:600] % 3, "site": [["a b", "x/y=ü+1%"][i % 2] for i in ids[:600]]})
frame.to_parquet(folder / "partitions", partition_cols=["label", "site"])
record("partitions", pd.read_parquet(folder / "partitions").sort_values("id").itertuples(index=False))

pd.DataFrame({"user": [1, 2]}).to_parquet(target("mixed", "january.parquet"))
pd.DataFrame({"user": [None, None]}).to_parquet(target("mixed", "gap.parquet"))
pd.DataFrame({"user": ["3", "4"]}).to_parquet(target("mixed", "march.parquet"))
pd.DataFrame({"id": [1, 2]}).to_parquet(target("brotli"), compression="brotli")

for name, values in {"floats": random.random((300, 6)), "pairs": random.random((300, 2)),
                     "integers": random.integers(0, 3, (300, 3))}.items():
    pd.DataFrame(values).to_csv(target(name, "table.csv"), index=False)
    record(name, pd.read_csv(folder / name / "table.csv", float_precision="round_trip").astype(float).values.tolist())

events = np.arange(40_000)
frame = pd.DataFrame({"f0": random.random(len(events)), "id": events, "day": events // 2_000, "label": random.integers(0, 5, len(events))})
frame.to_parquet(target("events-appended"), row_group_size=10_000)
frame.to_parquet(folder / "events-daily", partition_cols=["day"])
frame.to_parquet(folder / "events-classes", partition_cols=["label"])
frame.sort_values(["day", "label"]).to_parquet(folder / "events-sorted", partition_cols=["day"], index=False)
sale = frame.assign(label=np.where((frame["day"] == 3) & (frame["f0"] < 0.5), 4, frame["label"]))
sale.to_parquet(folder / "events-sale", partition_cols=["day"])
clicks = frame.assign(label=(frame["f0"] < 0.1).astype(int), day=events // 10_000)
clicks.to_parquet(folder / "events-clicks", partition_cols=["day"], row_group_size=9_500)
# The labels are alike in all partitions, but the prices are not.
shop = frame.assign(country=[f"c{day:02}" for day in frame["day"]], price=frame["f0"] + frame["day"] % 3 / 4,
                    flag=(frame["day"] == 7).astype(int), at=pd.to_datetime(events + random.integers(0, 900, len(events)), unit="s"),
                    user=frame["day"] * 2_000 + random.integers(0, 2_000, len(events)))
# The shop gains a quarter more customers.
shop["customer"] = (np.random.default_rng(1).random(len(events)) * np.where(frame["day"] < frame["day"].median(), 1e6, 1.25e6)).astype(int)
shop.to_parquet(folder / "events-countries", partition_cols=["country"])
shop.assign(date=[f"2026-03-{day + 1:02}" for day in frame["day"]]).to_parquet(folder / "events-dates", partition_cols=["date"])
shop.assign(date=20260301 + frame["day"]).to_parquet(folder / "events-digits", partition_cols=["date"])
# A campaign in a seventh of the time, away from the start, the middle and the end.
frame.assign(label=np.where((events > 8_000) & (events < 14_000), 4, frame["label"])).to_parquet(target("events-campaign"))

features = {f"f{i}": np.random.default_rng(i).random(len(events), dtype="float32") for i in range(1, 20)}
for name, rows in {"steady": frame, "sale": sale}.items():
    # The last day has only just begun.
    rows = rows.assign(**features)[:38_100 if name == "steady" else None]
    rows.to_parquet(folder / f"{name}-partitions", partition_cols=["day"])
    rows.to_parquet(target(f"{name}-groups"), row_group_size=2_000)
    (folder / f"{name}-files").mkdir()
    for day, part in rows.groupby("day"):
        part.to_parquet(folder / f"{name}-files" / f"{day:02}.parquet")

# pandas puts up to a million rows into one row group.
pd.DataFrame({"pixels": [random.bytes(96) for _ in range(400_000)]}).to_parquet(target("large"))

labels = np.arange(200_000) // 1_000
frame = pd.DataFrame({"label": labels, "name": [f"class {label:03}" for label in labels], "id": np.arange(len(labels)),
                      "rare": (random.random(len(labels)) < 0.01) * random.integers(0, 100, len(labels))})
frame.to_parquet(target("order", "sorted.parquet"))
frame.to_parquet(target("order", "groups.parquet"), row_group_size=30_000, compression="zstd")
frame.sample(frac=1, random_state=1).to_parquet(target("order", "shuffled.parquet"))

for number, unit in enumerate(["us", "ns", "ms", "s"]):
    waits = pd.to_timedelta(np.arange(3) + number, unit="s").as_unit(unit)
    pd.DataFrame({"id": np.arange(3) + 3 * number, "tags": [["a"]] * 3, "wait": waits}).to_parquet(target("durations", f"{number}.parquet"))
frame = pd.read_parquet(folder / "durations")
record("durations", zip(frame["id"], frame["wait"].astype("int64")))

pd.DataFrame({"id": [0, 1], "vector": [[1.0, np.nan, 3.0], [np.nan]], "tags": [[None, "a"], []],
              "note": ["x", "y"]}).to_parquet(target("gaps", "a.parquet"))
pd.DataFrame({"id": [2], "vector": [[2.0]], "tags": [["b"]], "note": [np.nan]}).to_parquet(target("gaps", "b.parquet"))
pd.DataFrame().to_parquet(target("gaps", "c.parquet"))
pq.write_table(pa.table({"scores": pa.array([[("a", None), ("b", 2.0)]], pa.map_(pa.string(), pa.float64()))}), target("maps"))

days = pd.to_datetime(["2026-01-02", "2026-01-03 04:05:06.7"], format="ISO8601")
frame = pd.DataFrame({"id": [0, 1], "day": days, "at": days.tz_localize("Asia/Tokyo")})
frame.to_parquet(folder / "days", partition_cols=["day", "at"])
record("days", frame.itertuples(index=False))

for number in range(8):
    frame = pd.DataFrame(random.random((5_000, 40)), columns=[f"f{i}" for i in range(40)])
    frame.to_parquet(target("wide", f"{number}.parquet"))
    frame.assign(f0=frame["f0"] + number).to_parquet(target("ranked", f"{number}.parquet"))

frame = frame.assign(
    key=random.permutation(5_000),
    at=pd.to_datetime(random.permutation(5_000), unit="s"),
    name=[f"user-{i:05}" for i in random.permutation(5_000)],
)
orders = {
    "none": frame,
    "float": frame.sort_values("f7"),
    "integer": frame.sort_values("key", ascending=False),
    "time": frame.sort_values("at"),
    "text": frame.sort_values("name"),
    "sawtooth": pd.concat(frame[i : i + 100].sort_values("key") for i in range(0, 5_000, 100)),
    "drift": frame.assign(f7=frame["f7"] + [i / 25_000 for i in range(5_000)]),
    "few": frame[:100],
}
for order, rows in orders.items():
    rows.to_parquet(target(f"order-{order}"), index=False, write_statistics=False)
for number in range(4):
    shifted = frame.assign(key=frame["key"] + (5_000 if number == 2 else 0))
    shifted.to_parquet(target("order-file", f"{number}.parquet"))
