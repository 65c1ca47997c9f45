"""Prints the export's verdict on networks with a mistake, and on similar ones without."""

import itertools
import random
import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy as np
import torch
import torch.nn.functional as F
from quorate_torch import ExportError, Length, Serving, export_serving, export_training
from quorate_torch.serving import ServingExport
from torch import Tensor, nn
from torch.utils.checkpoint import checkpoint

X = {"x": torch.linspace(-2, 3, 12).view(3, 4)}
PADDED = Length(inputs=["x"], maximum=8, zero_padding=True)


class Summed(nn.Sequential):
    def forward(self, x: Tensor) -> Tensor:
        return super().forward(x[:, None]).flatten(1).sum(1)


class Counting(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("calls", torch.zeros(1))

    def forward(self, x: Tensor) -> Tensor:
        self.calls = self.calls + 1
        return x * self.calls


class Caching(nn.Module):
    table: Tensor | None = None

    def forward(self, x: Tensor) -> Tensor:
        if self.table is None or self.table.shape != x.shape:
            self.table = torch.arange(x.shape[1]).float().expand(x.shape)
        return x + self.table


def check(predict: Callable[..., Any] | None, network: nn.Module | None = None, **options: Any) -> None:
    """Makes the checks of an export, and compiles nothing."""
    ServingExport(network or nn.Identity(), Serving(example=X, independent_rows=True, predict=predict, **options))


def guarded(predict: Callable[..., Any], first: int, second: int) -> None:
    """Raises the guard's message for one row of two integers, after a valid example."""
    serving = Serving(example={"x": torch.ones(2, 2).long()}, independent_rows=True, predict=predict)
    program = ServingExport(nn.Identity(), serving).program
    if problem := program.violation(program(torch.tensor([[first, second]]))[-1]):
        raise ExportError(problem)


def cases(folder: Path) -> dict[str, Callable[[], None]]:
    def train(network: nn.Module, objective: Callable[..., Any]) -> None:
        export_training(network, folder, objective=objective, example=X)

    def padded_after_training(network: nn.Module, example: Tensor) -> None:
        serving = Serving(example={"x": example}, independent_rows=True, length=PADDED)
        ServingExport(network, serving)  # The initial weights keep the declaration.
        ServingExport(network, serving, [name for name in network.state_dict() if "num_batches" not in name])

    def masked(predict: Callable[..., Any], network: nn.Module, **options: Any) -> None:
        example = {"x": torch.ones(3, 4).long(), "mask": torch.ones(3, 4).bool()}
        ServingExport(network, Serving(example=example, independent_rows=True, predict=predict, **options))

    def by_size(_: nn.Module, x: Tensor) -> Tensor:
        return x * 2 if x.shape[0] != 1 else x * 3

    layer, steps, generator = nn.Linear(4, 1), itertools.count(), np.random.default_rng(1)
    kept = layer.weight

    def scaled(factor: Callable[[], Any]) -> None:
        train(layer, lambda net, x: (net(x).sum() * factor(), 1))

    return {
        "kept_frozen_weight": lambda: check(lambda net, x: x @ kept.T, layer),
        "caching": lambda: check(None, Caching()),
        "unused_draw": lambda: check(lambda _, x: x if random.random() >= 0 else -x),
        "kept_weight": lambda: train(layer, lambda net, x: (net(x).sum() + kept.square().sum(), 1)),
        "kept_served_weight": lambda: ServingExport(
            layer, Serving(example=X, independent_rows=True, predict=lambda _, x: x @ kept.T), ["weight"]
        ),
        "checkpointed": lambda: train(layer, lambda net, x: (checkpoint(net, x, use_reentrant=False).sum(), 1)),
        "mixup": lambda: scaled(lambda: np.random.beta(1, 1)),
        "rarely_skipped": lambda: scaled(lambda: random.random() > 1e-9),
        "own_generator": lambda: scaled(lambda: torch.tensor(generator.random())),
        "annealed": lambda: scaled(lambda: 1 + next(steps) / 1000),
        "independent": lambda: check(lambda _, x: x.softmax(1)),
        "masked": lambda: check(lambda _, x: x.sum(1), length=PADDED),
        "recurrent": lambda: check(lambda net, x: net(x[..., None])[0], nn.LSTM(1, 2, batch_first=True)),
        "padding_row": lambda: padded_after_training(
            Summed(nn.Embedding(3, 2, padding_idx=0)), torch.ones(3, 4).long()
        ),
        "trained_norm": lambda: padded_after_training(Summed(nn.BatchNorm1d(1)), X["x"]),
        "padded_index": lambda: masked(
            lambda net, x, mask: (net(x - 1)[..., 0] * mask).sum(1),
            nn.Embedding(3, 1),
            length=Length(inputs=["x", "mask"], maximum=8, zero_padding=True),
        ),
        "longest": lambda: masked(lambda _, x, mask: (x * mask).sum(1) / mask.sum(1).max(), nn.Identity()),
        "valid_class": lambda: guarded(lambda _, x: F.one_hot(x, 4), 0, 3),
        "invalid_class": lambda: guarded(lambda _, x: F.one_hot(x, 4), 0, 9),
        "overflow": lambda: guarded(lambda _, x: x[:, 0] // x[:, 1], -(2**63), -1),
        "unpooled": lambda: guarded(lambda _, x: F.max_unpool1d(x[:, None].float(), x[:, None], 2), 0, 99),
        "unguarded": lambda: guarded(lambda _, x: x.repeat_interleave(x[0], 1, output_size=2), 1, 1),
        "centred": lambda: check(lambda _, x: x - x.mean(0)),
        "softmax": lambda: check(lambda _, x: x.softmax(0)),
        "counted": lambda: check(lambda _, x: x / x.shape[0]),
        "positioned": lambda: check(lambda _, x: x + torch.arange(x.shape[0])[:, None]),
        "times_zero": lambda: check(lambda _, x: torch.eye(x.shape[0]) @ x),
        "summed": lambda: check(lambda _, x: x.sum(0)),
        "unmasked": lambda: check(lambda _, x: x.mean(1), length=PADDED),
        "branching": lambda: check(lambda _, x: x if x.sum() > 0 else -x),
        "fixed_rows": lambda: check(lambda _, x: torch.stack(list(x))),
        "too_long": lambda: check(
            lambda net, x: x + net(torch.arange(x.shape[1])).T, nn.Embedding(6, 1), length=PADDED
        ),
        "stateful": lambda: check(None, Counting()),
        "text": lambda: check(lambda _, x: "yes"),
        "undeclared": lambda: export_serving(nn.Identity(), folder / "a.pt2", example=X),
        "mean_only": lambda: train(nn.Linear(4, 1), lambda net, x: net(x).mean()),
        "half_parameters": lambda: train(nn.Linear(4, 1).bfloat16(), lambda net, x: (net(x.bfloat16()).sum(), 1)),
        "size_dependent": lambda: export_serving(
            nn.Identity(), folder / "a.pt2", example=X, independent_rows=False, predict=by_size
        ),
    }


def main() -> None:
    with tempfile.TemporaryDirectory() as folder:
        for name, case in cases(Path(folder)).items():
            try:
                case()
                print(f"{name}: accepted")
            except (ExportError, RuntimeError, TypeError) as refusal:
                print(f"{name}: {refusal}")
        assert not list(Path(folder).iterdir()), "a refused export must leave no file"


if __name__ == "__main__":
    main()
