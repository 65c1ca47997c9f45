"""The side of Python in NightlyTest: nightly.py write|append|spoil|answer FOLDER [WEIGHTS]."""
import pathlib
import sys

import numpy as np
import pyarrow as pa
from deltalake import DeltaTable, write_deltalake

task, folder = sys.argv[1], pathlib.Path(sys.argv[2])


def rows(seed, centre):
    random = np.random.default_rng(seed)
    amount, age = random.normal(centre, 900, 1000), random.normal(45, 12, 1000)
    return pa.table({"amount": amount, "age": age, "label": ((amount - 5000) / 900 > (age - 45) / 12).astype(int)})


def network():
    from torch import nn
    return nn.Sequential(nn.Linear(2, 16), nn.BatchNorm1d(16), nn.ReLU(), nn.Linear(16, 2))


if task == "write":
    import torch
    torch.manual_seed(1)
    torch.jit.script(network()).save(str(folder / "network.pt"))
    write_deltalake(folder / "training", rows(1, 5000))
    write_deltalake(folder / "validation", rows(3, 5000))
    changed = network()
    changed[2] = torch.nn.Tanh()
    torch.jit.script(changed).save(str(folder / "changed.pt"))
elif task == "spoil":
    write_deltalake(folder / "training", rows(2, 5000).set_column(2, "label", pa.array([0] * 1000)), mode="overwrite")
elif task == "append":
    write_deltalake(folder / "training", rows(2, 7000), mode="append")
else:
    import safetensors.torch
    import torch
    # The scaler is computed again here, from the table version that the weights name.
    with safetensors.safe_open(sys.argv[3], "pt") as file:
        table = DeltaTable(folder / "training", version=int(file.metadata()["data.version"])).to_pyarrow_table()
    features = np.stack([table["amount"], table["age"]], axis=1)
    inputs = (np.array([[7000, 30], [3000, 60]]) - features.mean(axis=0)) / features.std(axis=0)
    trained = network()
    trained.load_state_dict(safetensors.torch.load_file(sys.argv[3]))
    assert trained[1].running_mean.abs().max() > 0.01
    print(*trained.eval()(torch.tensor(inputs, dtype=torch.float32)).flatten().tolist())
