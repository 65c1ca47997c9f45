"""Writes the scripts of EmbeddedScriptTest: networks.py FOLDER."""
import sys

import torch
from torch import nn


class Mixed(nn.Module):
    """Has frozen and tied layers, buffers, and a tensor that is neither a parameter nor a buffer."""

    def __init__(self):
        super().__init__()
        self.frozen = nn.Sequential(nn.Linear(4, 4), nn.BatchNorm1d(4)).requires_grad_(False)
        self.first, self.second = nn.Linear(4, 4), nn.Linear(4, 4)
        self.second.weight = self.first.weight
        self.memory = nn.LSTM(4, 4)
        self.register_buffer("shift", torch.rand(4))
        self.register_buffer("order", torch.tensor([3, 1, 0, 2]))
        self.factor = torch.rand(4)

    def forward(self, x):
        x = self.second(self.first(self.frozen(x) + self.shift))[:, self.order] * self.factor
        return self.memory(x.unsqueeze(0))[0].squeeze(0)


def layers(seed, width, activation):
    torch.manual_seed(seed)
    return nn.Sequential(nn.Linear(4, width), activation, nn.Linear(width, 2))


networks = {
    "relu": layers(1, 5000, nn.ReLU()),
    "rebuilt": layers(2, 5000, nn.ReLU()),
    "tanh": layers(1, 5000, nn.Tanh()),
    "narrow": layers(1, 8, nn.ReLU()),
    "mixed": Mixed(),
}
for name, network in networks.items():
    torch.jit.script(network).save(f"{sys.argv[1]}/{name}.pt")
