"""Replaces invalid indices before an operator uses them, and reports them.

Without this, an invalid index aborts a process on a CPU, and breaks a GPU until the process ends.
"""

import math
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

import torch
from torch import Tensor, fx

from .errors import ExportError
from .tracing import Trace

EMBEDDINGS = {
    "embedding",
    "embedding_dense_backward",
    "_embedding_bag",
    "_embedding_bag_forward_only",
    "_embedding_bag_backward",
    "_embedding_bag_per_sample_weights_backward",
}
ALONG_A_DIMENSION = {
    "gather",
    "scatter",
    "scatter_add",
    "scatter_reduce",
    "index_select",
    "index_add",
    "index_copy",
    "index_fill",
    "index_reduce",
}
EXPRESSIONS = {"index", "index_put", "_index_put_impl"}
LABELS = {"nll_loss_forward", "nll_loss_backward", "nll_loss2d_forward", "nll_loss2d_backward", "multi_margin_loss"}
DIVISIONS = {"remainder", "fmod", "floor_divide", "div"}
INDEX_ARGUMENTS = ("index", "indices", "target", "repeats")


@dataclass(frozen=True)
class Guard:
    """One guarded argument. In `message`, `{}` stands for the invalid value."""

    message: str
    has_rows: bool
    """True if one dimension of the argument seems to follow the rows of the batch."""


class Guarded(torch.nn.Module):
    """A traced graph with a further result: a matrix with a column for each guard.

    An entry is 0, or the invalid value. With `by_row`, the matrix has a row for each row of the
    batch. A guard that cannot tell the rows apart marks them all.
    """

    def __init__(self, trace: Trace, weight_names: Sequence[str], *, by_row: bool) -> None:
        super().__init__()
        self.traced = trace.graph
        self.trace = trace
        self.weight_names = weight_names
        self.by_row = by_row
        self.guards: list[Guard] = []
        """Known after the first call with real tensors."""

    def forward(self, *inputs: Tensor) -> tuple[Tensor, ...]:
        first = inputs[len(self.weight_names)]
        run = _GuardedRun(self.trace, self.weight_names, first.shape[0] if self.by_row else None)
        results = run.run(*inputs)
        if not torch.compiler.is_exporting():
            self.guards = run.guards
        columns = run.columns or [torch.zeros(run.height, dtype=torch.int64, device=first.device)]
        return (*results, torch.stack([column.to(first.device) for column in columns], 1))

    def violation(self, marks: Tensor) -> str | None:
        """Describes the first invalid value in the last result of a call."""
        for row, column in marks.nonzero().tolist():
            return self.guards[int(column)].message.replace("{}", str(int(marks[row, column])))
        return None


class _GuardedRun(fx.Interpreter):
    def __init__(self, trace: Trace, weight_names: Sequence[str], rows: int | None) -> None:
        super().__init__(trace.graph)
        self.extra_traceback = False
        self.trace = trace
        self.names = dict(zip(trace.graph.graph.find_nodes(op="placeholder"), weight_names, strict=False))
        self.by_row = rows is not None
        self.height = 1 if rows is None else rows
        self.guards: list[Guard] = []
        self.columns: list[Tensor] = []

    def run_node(self, n: fx.Node) -> Any:
        if not isinstance(n.target, torch._ops.OpOverload):
            return super().run_node(n)
        names = [argument.name for argument in n.target._schema.arguments]
        positional, keywords = self.fetch_args_kwargs_from_env(n)
        values = dict(zip(names, positional, strict=False)) | keywords
        nodes = dict(zip(names, n.args, strict=False)) | n.kwargs
        operator = n.target.overloadpacket.__name__.removesuffix("_")
        if operator == "_assert_async":
            self._report(str(values.get("assert_msg", "an assertion fails")), None, values["self"] == 0)
            return None
        values |= self._safe_arguments(n, operator, values, nodes)
        return n.target(*(values[name] for name in names[: len(positional)]), **{k: values[k] for k in keywords})

    def _safe_arguments(
        self, node: fx.Node, operator: str, values: dict[str, Any], nodes: dict[str, Any]
    ) -> dict[str, Any]:
        source = self.names.get(nodes.get("weight" if operator in EMBEDDINGS else "self"))
        place = f"{operator} of {source}" if source else operator
        if operator in EMBEDDINGS:
            size = values["num_weights"] if "num_weights" in values else values["weight"].shape[0]
            safe = {"indices": self._index(place, nodes["indices"], 0, size)}
            if "offsets" in values:
                safe["offsets"] = self._offsets(place, values["offsets"], values["indices"].numel())
            return safe
        if operator in ALONG_A_DIMENSION:
            size = values["self"].shape[values["dim"]] if values["self"].dim() else 1
            return {"index": self._index(place, nodes["index"], -size if operator == "index_fill" else 0, size)}
        if operator in ("take", "put"):
            size = values["self"].numel()
            return {"index": self._index(place, nodes["index"], -size, size)}
        if operator in EXPRESSIONS:
            return {"indices": self._expression(place, values["self"], nodes["indices"])}
        if operator in LABELS:
            size = values["self"].shape[min(1, values["self"].dim() - 1)]
            return {"target": self._index("the labels", nodes["target"], 0, size, values.get("ignore_index"))}
        if operator in ("max_unpool2d", "max_unpool3d"):
            return {"indices": self._index(place, nodes["indices"], 0, math.prod(values["output_size"]))}
        if operator in DIVISIONS and _is_integer_division(operator, values):
            return {"other": self._divisor(node, operator, values["self"], values["other"])}
        _require_no_index(operator, values)
        return {}

    def _divisor(self, node: fx.Node, operator: str, dividend: Tensor | int, divisor: Tensor) -> Tensor:
        lowest = torch.iinfo(torch.result_type(dividend, divisor)).min
        is_wrong = (divisor == 0) | ((divisor == -1) & (dividend == lowest) & (lowest < 0))
        self._report(f"an integer is divided by zero or overflows in {operator}", node, is_wrong)
        return torch.where(is_wrong, 1, divisor)

    def _expression(self, place: str, source: Tensor, nodes: Sequence[fx.Node | None]) -> list[Tensor | None]:
        indices, dimension = [], 0
        for node in nodes:
            index: Any = node and self.env[node]
            is_mask = index is not None and index.dtype in (torch.bool, torch.uint8)
            if node is not None and not is_mask:
                index = self._index(place, node, -source.shape[dimension], source.shape[dimension])
            dimension += index.dim() if is_mask else 1
            indices.append(index)
        return indices

    def _index(self, place: str, node: fx.Node, low: int, size: int, ignored: int | None = None) -> Tensor:
        index: Tensor = self.env[node]
        is_wrong = (index.long() < low) | (index.long() >= size)
        if ignored is not None:
            is_wrong &= index.long() != ignored
        # The size of anything but a weight or the classes may depend on the request.
        is_fixed = (" of " in place or place == "the labels") and isinstance(size, int)
        limits = f", which takes {low} to {size - 1}" if is_fixed else ""
        self._report(f"the index {{}} is outside {place}{limits}", node, index.masked_fill(~is_wrong, 0))
        return index.masked_fill(is_wrong, 0)

    def _offsets(self, place: str, offsets: Tensor, count: int) -> Tensor:
        is_wrong = (offsets != offsets.clamp(0, count).cummax(0).values).any() | (offsets[0] != 0)
        self._report(f"the offsets of {place} must ascend from 0 to at most the number of indices", None, is_wrong)
        return offsets.masked_fill(is_wrong, 0)

    def _report(self, message: str, node: fx.Node | None, wrong: Tensor) -> None:
        dimension = self._dimension_of_rows(node) if node is not None and self.by_row else None
        if dimension is None:
            grouped = wrong.long().reshape(1, -1)
        else:
            grouped = wrong.long().movedim(dimension, 0).reshape(self.height, -1)
        if isinstance(grouped.shape[1], int) and grouped.shape[1] == 0:
            grouped = grouped.new_zeros(1, 1)
        largest = grouped.amax(1)
        self.columns.append(torch.where(largest > 0, largest, grouped.amin(1)).expand(self.height))
        self.guards.append(Guard(message, dimension is not None))

    def _dimension_of_rows(self, node: fx.Node) -> int | None:
        rows = {symbol for symbol, field in self.trace.fields.items() if field == "rows"}
        sizes = [size.node.expr if isinstance(size, torch.SymInt) else None for size in node.meta["val"].shape]
        found = [i for i, size in enumerate(sizes) if size is not None and rows & set(size.as_ordered_factors())]
        return found[0] if len(found) == 1 else None


def _require_no_index(operator: str, values: dict[str, Any]) -> None:
    """PyTorch itself computes the indices of the other backward operators, and of the unsafe ones."""
    if operator.endswith("backward") or operator.startswith("_unsafe"):
        return
    for name in INDEX_ARGUMENTS:
        if isinstance(values.get(name), Tensor) and not values[name].is_floating_point():
            raise ExportError(f"the argument {name} of {operator} has no guard, so one request could end the process")


def _is_integer_division(operator: str, values: dict[str, Any]) -> bool:
    return (
        isinstance(values["other"], Tensor)
        and not torch.result_type(values["self"], values["other"]).is_floating_point
        and (operator != "div" or values.get("rounding_mode") is not None)
    )
