"""Exports a small transformer that predicts the next byte of a text: transformer.py FOLDER"""

import sys

import torch
import torch.nn.functional as F
from quorate_torch import Serving, export_training
from torch import Tensor, nn

DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
CONTEXT = 32
WIDTH = 64


class Layer(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.project = nn.Sequential(nn.LayerNorm(WIDTH), nn.Linear(WIDTH, 3 * WIDTH))
        self.merge = nn.Linear(WIDTH, WIDTH)
        self.feed = nn.Sequential(
            nn.LayerNorm(WIDTH), nn.Linear(WIDTH, 4 * WIDTH), nn.ReLU(), nn.Linear(4 * WIDTH, WIDTH)
        )

    def forward(self, hidden: Tensor) -> Tensor:
        query, key, value = (each.unflatten(2, (4, -1)).transpose(1, 2) for each in self.project(hidden).chunk(3, 2))
        attended = F.scaled_dot_product_attention(query, key, value, is_causal=True)
        hidden = hidden + self.merge(attended.transpose(1, 2).flatten(2))
        result: Tensor = hidden + self.feed(hidden)
        return result


class Transformer(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.bytes = nn.Embedding(256, WIDTH)
        self.places = nn.Parameter(0.1 * torch.randn(CONTEXT, WIDTH))
        self.layers = nn.Sequential(Layer(), Layer(), nn.LayerNorm(WIDTH), nn.Linear(WIDTH, 256))

    def forward(self, text: Tensor) -> Tensor:
        scores: Tensor = self.layers(self.bytes(text.long()) + self.places)
        return scores


def objective(network: nn.Module, text: Tensor, following: Tensor) -> tuple[Tensor, int]:
    loss = F.cross_entropy(network(text).flatten(0, 1), following.long().flatten(), reduction="sum")
    return loss, following.numel()


def predict(network: nn.Module, text: Tensor) -> dict[str, Tensor]:
    return {"next": network(text)[:, -1].log_softmax(1)}


if __name__ == "__main__":
    torch.manual_seed(1)
    example = torch.randint(0, 256, (16, CONTEXT), dtype=torch.uint8)
    export_training(
        Transformer().to(DEVICE),
        sys.argv[1],
        objective=objective,
        example={"text": example, "following": example.roll(-1, 1)},
        exact=True,
        serving=Serving(example={"text": example}, independent_rows=True, predict=predict),
    )
