"""Prints the export's verdict on networks with a mistake, and on similar ones without."""

import tempfile
from collections.abc import Callable
from pathlib import Path
from typing import Any

import torch
from quorate_torch import ExportError, Length, Serving, export_serving, export_training
from quorate_torch.serving import ServingExport
from torch import Tensor, nn

X = {"x": torch.linspace(-2, 3, 12).view(3, 4)}
PADDED = Length(inputs=["x"], maximum=8, zero_padding=True)


class Counting(nn.Module):
    def __init__(self) -> None:
        super().__init__()
        self.register_buffer("calls", torch.zeros(1))

    def forward(self, x: Tensor) -> Tensor:
        self.calls = self.calls + 1
        return x * self.calls


def check(predict: Callable[..., Any] | None, network: nn.Module | None = None, **options: Any) -> None:
    """Makes the checks of an export, and compiles nothing."""
    ServingExport(network or nn.Identity(), Serving(example=X, independent_rows=True, predict=predict, **options))


def cases(folder: Path) -> dict[str, Callable[[], None]]:
    def train(network: nn.Module, objective: Callable[..., Any]) -> None:
        export_training(network, folder, objective=objective, example=X)

    def by_size(_: nn.Module, x: Tensor) -> Tensor:
        return x * 2 if x.shape[0] != 1 else x * 3

    return {
        "independent": lambda: check(lambda _, x: x.softmax(1)),
        "masked": lambda: check(lambda _, x: x.sum(1), length=PADDED),
        "recurrent": lambda: check(lambda net, x: net(x[..., None])[0], nn.LSTM(1, 2, batch_first=True)),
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
            except (ExportError, TypeError) as refusal:
                print(f"{name}: {refusal}")
        assert not list(Path(folder).iterdir()), "a refused export must leave no file"


if __name__ == "__main__":
    main()
