"""Exports a small transformer that predicts the next byte of a text: transformer.py FOLDER"""

import sys

import torch
import torch.nn.functional as F
from quorate_torch import Serving, export_training
from torch import Tensor, nn

DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
CONTEXT = 32
WIDTH = 64


class Transformer(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.bytes = nn.Embedding(256, WIDTH)
        self.places = nn.Parameter(0.1 * torch.randn(CONTEXT, WIDTH))
        self.layers = nn.ModuleList(
            nn.TransformerEncoderLayer(WIDTH, 4, 4 * WIDTH, dropout=0, batch_first=True, norm_first=True)
            for _ in range(2)
        )
        self.head = nn.Sequential(nn.LayerNorm(WIDTH), nn.Linear(WIDTH, 256))

    def forward(self, text: Tensor) -> Tensor:
        hidden = self.bytes(text.long()) + self.places
        mask = nn.Transformer.generate_square_subsequent_mask(CONTEXT, text.device)
        for layer in self.layers:
            hidden = layer(hidden, mask, is_causal=True)
        scores: Tensor = self.head(hidden)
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
