"""tables.py write|read FILE: writes a CSV or Parquet table, or prints the CPU seconds of a read on one thread."""
import sys
import time

import numpy as np
import pandas as pd
import pyarrow as pa
import pyarrow.parquet as pq

ROWS = 300_000
COLUMNS = [f"c{i}" for i in range(20)]

action, path = sys.argv[1:]
is_csv = path.endswith(".csv")
random = np.random.default_rng(1)
pa.set_cpu_count(1)


def read():
    if is_csv:
        return pd.read_csv(path)
    return pq.read_table(path, use_threads=False).to_pandas().to_numpy()[random.permutation(ROWS)]


if action == "write":
    frame = pd.DataFrame(random.standard_normal((ROWS, len(COLUMNS)), np.float32), columns=COLUMNS)
    if is_csv:
        frame.to_csv(path, index=False)
    else:
        frame.to_parquet(path)
else:
    read()
    began = time.process_time()
    read()
    print(time.process_time() - began)
