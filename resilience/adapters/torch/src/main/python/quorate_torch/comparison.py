"""Decides whether two results differ by more than rounding and dropout explain."""

import math
from collections.abc import Sequence

import torch
from torch import Tensor

from .tracing import Function

TRIALS = 4
MARGIN = 8


class Expected:
    """The results of a function, and how far they move if each weight changes by `rounding`."""

    def __init__(
        self, function: Function, weights: Sequence[Tensor], inputs: Sequence[Tensor], rounding: float
    ) -> None:
        self.results = [each.detach() for each in function(*weights, *inputs)]
        noise = [0.0] * len(self.results)
        for _ in range(TRIALS):
            trial = function(*(_disturbed(weight, rounding) for weight in weights), *inputs)
            noise = list(map(max, noise, map(distance, self.results, trial)))
        self.tolerances = [
            MARGIN * (moved if math.isfinite(moved) else 0) + _floor(result, rounding)
            for moved, result in zip(noise, self.results, strict=True)
        ]

    def difference(self, names: Sequence[str], actual: Sequence[Tensor], rows: slice | None = None) -> str | None:
        """Describes the first result that differs. `actual` has only the `rows` of the results."""
        for name, expected, found, tolerance in zip(names, self.results, actual, self.tolerances, strict=False):
            wanted = expected if rows is None else expected[rows]
            if wanted.shape != found.shape:
                return f"{name} has the shape {list(found.shape)} for {list(wanted.shape)}, as after `squeeze()`"
            gap = distance(wanted, found)
            if gap > tolerance:
                return f"{name} differs by {gap:.3g}, and rounding explains at most {tolerance:.3g}"
        return None


def distance(expected: Tensor, actual: Tensor) -> float:
    """Returns the Euclidean distance of floats, and the number of different integers."""
    if expected.shape != actual.shape:
        return math.inf
    same = (expected == actual) | (expected.isnan() & actual.isnan())
    if not expected.is_floating_point():
        return float((~same).sum())
    gap = float((expected.float() - actual.detach().float()).masked_fill(same, 0).norm(dtype=torch.float64))
    return math.inf if math.isnan(gap) else gap


def _floor(result: Tensor, rounding: float) -> float:
    if not result.is_floating_point():
        return MARGIN * rounding * result.numel()
    # Masks are often the lowest finite number, which must not hide the errors of other values.
    ordinary = result.float().nan_to_num(0, 0, 0)
    ordinary = ordinary.masked_fill(ordinary.abs() >= torch.finfo(result.dtype).max / 2, 0)
    return MARGIN * max(rounding, 1e-7) * float(ordinary.norm(dtype=torch.float64))


def _disturbed(weight: Tensor, rounding: float) -> Tensor:
    if not weight.is_floating_point() or rounding == 0:
        return weight
    return (weight * (1 + rounding * torch.randn_like(weight, dtype=torch.float32))).to(weight.dtype)
