"""Tries to refute what a user has declared about the rows of a batch."""

import math
from collections.abc import Callable, Iterator, Sequence

import torch
from torch import Tensor

from .batch import Batch, Size
from .comparison import Expected
from .errors import ExportError
from .guards import Guarded

ROWS = 5


def _replacements() -> Iterator[tuple[str, Callable[[Tensor], Tensor]]]:
    def floats(value: float) -> Callable[[Tensor], Tensor]:
        return lambda each: torch.full_like(each, value) if each.is_floating_point() else each

    def integers(value: Callable[[torch.iinfo], int]) -> Callable[[Tensor], Tensor]:
        def replace(each: Tensor) -> Tensor:
            has_integers = not each.is_floating_point() and each.dtype != torch.bool
            return torch.full_like(each, value(torch.iinfo(each.dtype))) if has_integers else each

        return replace

    yield "are shuffled", lambda each: each.flatten()[torch.randperm(each.numel())].view_as(each)
    yield "are zeros", torch.zeros_like
    yield "are ones", torch.ones_like
    for value in (1e4, -1e4, math.nan, math.inf, -math.inf):
        yield f"have {value}", floats(value)
    yield "have large integers", integers(lambda kind: kind.max // 2)
    yield "have negative integers", integers(lambda kind: kind.min // 2)


class RowProbe:
    """Runs a guarded graph on a few rows, of which some are replaced."""

    def __init__(self, program: Guarded, weights: Sequence[Tensor], batch: Batch, length: int) -> None:
        self.program = program
        self.weights = weights
        self.batch = batch
        self.size = Size(min(ROWS, batch.largest.rows), length)
        self.inputs = batch.of(self.size)

    def _mixed(self, replace: Callable[[Tensor], Tensor], rows: Sequence[int]) -> Sequence[Tensor]:
        inputs = [each.clone() for each in self.inputs]
        for each in inputs:
            each[list(rows)] = replace(each)[list(rows)]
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

        # Batches of one size run the same kernels, so that not even rounding may differ.
        same_size = Expected(self.program, self.weights, self.inputs, 0)
        other_size = Expected(self.program, self.weights, self.inputs, self.program.trace.rounding())
        for row in range(self.size.rows):
            own = slice(row, row + 1)
            alone = self.program(*self.weights, *(each[own] for each in self.inputs))
            require(other_size.difference(outputs, alone, own), "the row is alone")
            for case, replace in _replacements():
                results = self._mixed(replace, [other for other in range(self.size.rows) if other != row])
                require(same_size.difference(outputs, [each[own] for each in results], own), f"the other rows {case}")

    def guards_that_know_the_row(self) -> list[bool]:
        """Returns for each guard whether it has marked an invalid row, and never another row."""
        right: set[int] = set()
        wrong: set[int] = set()
        for row in range(self.size.rows):
            for _, replace in _replacements():
                for other, guard in self._mixed(replace, [row])[-1].nonzero().tolist():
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
            results = self.program(*self.weights, *padded)
            cut = [r[:, : e.shape[1]] if e.dim() > 1 else r for e, r in zip(expected.results, results, strict=True)]
            if difference := expected.difference(outputs, cut):
                raise ExportError(
                    f"zero_padding is True, but zeros behind a sequence of length {length} change its answer:"
                    f" {difference}. Give the network a mask, or pass zero_padding=False"
                )
