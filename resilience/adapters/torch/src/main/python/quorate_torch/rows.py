"""Tries to refute what a user has declared about the rows of a batch."""

import math
from collections.abc import Callable, Iterable, Iterator, Sequence

import torch
from torch import Tensor

from .batch import Batch, Size
from .comparison import Expected
from .errors import ExportError
from .guards import Guarded

ROWS = 5


type Replacement = tuple[str, Callable[[Tensor], Tensor]]


def _halved(tensor: Tensor) -> Tensor:
    rows = tensor.reshape(len(tensor), -1).clone()
    rows[:, rows.shape[1] // 2 :] = 0
    return rows.view_as(tensor)


def _ordinary_replacements() -> Iterator[Replacement]:
    yield "shuffled values", lambda each: each.flatten()[torch.randperm(each.numel())].view_as(each)
    yield "zeros", torch.zeros_like
    yield "ones", torch.ones_like
    yield "zeros in the second half", _halved


def _replacements() -> Iterator[Replacement]:
    def floats(value: float) -> Callable[[Tensor], Tensor]:
        return lambda each: torch.full_like(each, value) if each.is_floating_point() else each

    def integers(value: Callable[[torch.iinfo], int]) -> Callable[[Tensor], Tensor]:
        def replace(each: Tensor) -> Tensor:
            has_integers = not each.is_floating_point() and each.dtype != torch.bool
            return torch.full_like(each, value(torch.iinfo(each.dtype))) if has_integers else each

        return replace

    yield from _ordinary_replacements()
    for value in (1e4, -1e4, math.nan, math.inf, -math.inf):
        yield str(value), floats(value)
    yield "large integers", integers(lambda kind: kind.max // 2)
    yield "negative integers", integers(lambda kind: kind.min // 2)


class RowProbe:
    """Runs a guarded graph on a few rows, of which some are replaced."""

    def __init__(self, program: Guarded, weights: Sequence[Tensor], batch: Batch, length: int) -> None:
        self.program = program
        self.weights = weights
        self.batch = batch
        self.size = Size(min(ROWS, batch.largest.rows), length)
        self.inputs = batch.of(self.size)

    def _mixed(self, replace: Callable[[Tensor], Tensor], rows: Sequence[int]) -> list[Tensor]:
        inputs = [each.clone() for each in self.inputs]
        for each in inputs:
            each[list(rows)] = replace(each)[list(rows)]
        return inputs

    def _run(self, inputs: Iterable[Tensor]) -> Sequence[Tensor]:
        results: Sequence[Tensor] = self.program(*self.weights, *inputs)
        return results

    def require_independence(self, outputs: Sequence[str]) -> None:
        """Raises if a row's answer depends on the other rows, on their number or on its place."""

        def require(difference: str | None, case: str) -> None:
            if difference:
                raise ExportError(
                    f"independent_rows is True, but a row's answer changes if {case}: {difference}."
                    " Pass independent_rows=False, and each request will be computed alone"
                )

        rows = range(self.size.rows)
        for inputs in [self.inputs, *(self._mixed(replace, [0]) for _, replace in _ordinary_replacements())]:
            joined = Expected(self.program, self.weights, inputs, self.program.trace.rounding())
            for own in (slice(row, row + 1) for row in rows):
                require(joined.difference(outputs, self._run(each[own] for each in inputs), own), "the row is alone")
        # Batches of one size run the same kernels, so that not even rounding may differ.
        same_size = Expected(self.program, self.weights, self.inputs, 0)
        for row in rows:
            own = slice(row, row + 1)
            for case, replace in _replacements():
                results = [each[own] for each in self._run(self._mixed(replace, [i for i in rows if i != row]))]
                require(same_size.difference(outputs, results, own), f"the other rows have {case}")

    def guards_that_know_the_row(self) -> list[bool]:
        """Returns for each guard whether it has marked an invalid row, and never another row."""
        right: set[int] = set()
        wrong: set[int] = set()
        for row in range(self.size.rows):
            for _, replace in _replacements():
                for other, guard in self._run(self._mixed(replace, [row]))[-1].nonzero().tolist():
                    (right if other == row else wrong).add(guard)
        return [guard.has_rows and i in right - wrong for i, guard in enumerate(self.program.guards)]

    def require_harmless_padding(self, outputs: Sequence[str]) -> None:
        """Raises if zeros behind a sequence change its answer."""
        low, high = self.batch.smallest.length, self.batch.largest.length
        for length in sorted({low, max(low, self.size.length // 2), high - 1}):
            short = self.batch.of(Size(self.size.rows, length))
            expected = Expected(self.program, self.weights, short, self.program.trace.rounding())
            padded = self.batch.of(Size(self.size.rows, high))
            for name, each in zip(self.batch.example, padded, strict=True):
                if name in self.batch.sequences:
                    each[:, length:] = 0
            results = self._run(padded)
            cut = [r[:, : e.shape[1]] if e.dim() > 1 else r for e, r in zip(expected.results, results, strict=True)]
            if difference := self.program.violation(results[-1]) or expected.difference(outputs, cut):
                raise ExportError(
                    f"zero_padding is True, but zeros behind a sequence of length {length} change its answer:"
                    f" {difference}. Give the network a mask, or pass zero_padding=False"
                )
