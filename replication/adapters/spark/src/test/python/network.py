"""PyTorch's side of SparkTableTest: network.py script FILE, or network.py load FILE, which prints the accuracy."""
import sys

import safetensors.torch
import torch

FEATURES = 16
torch.manual_seed(1)
nn = torch.nn
network = nn.Sequential(nn.Linear(FEATURES, 32), nn.BatchNorm1d(32), nn.ReLU(), nn.Linear(32, 3))
if sys.argv[1] == "script":
    torch.jit.script(network).save(sys.argv[2])
else:
    network.load_state_dict(safetensors.torch.load_file(sys.argv[2]))
    # As in the table: the label is the index of the largest of the first three features.
    inputs = torch.rand(5_000, FEATURES)
    print((network.eval()(inputs).argmax(1) == inputs[:, :3].argmax(1)).float().mean().item())
