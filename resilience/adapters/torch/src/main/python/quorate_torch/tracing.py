"""Records a function of tensors as a graph of PyTorch's basic operators."""

import contextlib
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

import sympy
import torch
from torch import Tensor, fx
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.fx.experimental.proxy_tensor import make_fx
from torch.fx.experimental.symbolic_shapes import DimDynamic, ShapeEnv, StatelessSymbolicContext
from torch.nn.attention import SDPBackend, sdpa_kernel
from torch.overrides import TorchFunctionMode

from . import constants
from .batch import Batch, Size
from .errors import ExportError

type Function = Callable[..., Sequence[Tensor]]


@dataclass(frozen=True)
class Trace:
    """A graph whose inputs are the weights and then the batch."""

    graph: fx.GraphModule
    fields: dict[sympy.Expr, str]
    """The field of `Size` that each symbol stands for."""
    turning_points: list[Size]
    """Sizes at which the traced code would have decided otherwise, so that the graph may be wrong."""

    def dimension(self, size: int | torch.SymInt) -> int | str | None:
        """Returns a constant, a field of `Size`, or None for a size that is neither."""
        if isinstance(size, int):
            return size
        expression = size.node.expr
        return int(expression) if expression.is_number else self.fields.get(expression)

    def outputs(self) -> list[Tensor]:
        """Returns tensors with the types and symbolic shapes of the results."""
        return [node.meta["val"] for node in self.graph.graph.output_node().all_input_nodes]

    def operators(self) -> list[Any]:
        return [n.target for n in self.graph.graph.nodes if isinstance(n.target, torch._ops.OpOverload)]

    def is_random(self) -> bool:
        """Attention counts as random even without dropout. Seeding it needlessly does no harm."""
        return any(torch.Tag.nondeterministic_seeded in each.tags for each in self.operators())

    def draws_on_cpu(self) -> bool:
        """Returns whether the CPU's generator makes a tensor, which a CUDA graph would not repeat."""
        return any(
            torch.Tag.nondeterministic_seeded in getattr(node.target, "tags", ())
            and isinstance(value := node.meta.get("val"), Tensor)
            and value.is_cpu
            for node in self.graph.graph.nodes
        )

    def rounding(self) -> float:
        """Returns the relative error that the graph's least precise type can cause."""
        values = [node.meta.get("val") for node in self.graph.graph.nodes]
        tensors = [value for value in values if isinstance(value, Tensor)]
        errors = [torch.finfo(each.dtype).eps / 2 for each in tensors if each.is_floating_point()]
        # A GPU may multiply floats as TF32.
        return max([*errors, 5e-4 if any(each.is_cuda for each in tensors) else 1e-5])


class _OneHotByIndex(TorchFunctionMode):
    """A traced `one_hot` gives zeros for an invalid class. This form has an index, which is guarded."""

    def __torch_function__(self, func: Any, types: Any, args: Any = (), kwargs: Any = None) -> Any:
        return (self._one_hot if func is torch.nn.functional.one_hot else func)(*args, **(kwargs or {}))

    @staticmethod
    def _one_hot(input: Tensor, num_classes: int = -1) -> Tensor:
        if num_classes < 0:
            raise ExportError("one_hot needs num_classes, or its shape would depend on the values")
        classes = torch.arange(num_classes, device=input.device)
        return (classes.expand(*input.shape, -1).gather(-1, input.unsqueeze(-1)) == classes).long()


def trace(
    function: Function, weights: Sequence[Tensor], batch: Batch, size: Size, trained: Mapping[str, Tensor]
) -> Trace:
    """Traces `function(*weights, *inputs)` with inputs of `size`, and computes nothing.

    `trained` has the network's own tensors for the weights that will change.
    """
    # The attention of cuDNN refuses a length of 1, and a varying length counts as at least 2.
    without_cudnn = [SDPBackend.FLASH_ATTENTION, SDPBackend.EFFICIENT_ATTENTION, SDPBackend.MATH]
    with sdpa_kernel(without_cudnn) if batch.sequences and batch.smallest.length == 1 else contextlib.nullcontext():
        first = _trace_once(function, weights, batch, size)
        constants.require_no_weight(first.graph, trained)
        second = _trace_once(function, weights, batch, size)
    constants.require_equal(first.graph, second.graph)
    return first


def _trace_once(function: Function, weights: Sequence[Tensor], batch: Batch, size: Size) -> Trace:
    shapes = ShapeEnv()
    mode = FakeTensorMode(shape_env=shapes, allow_non_fake_inputs=True)
    fields: dict[sympy.Expr, str] = {}
    symbols: list[tuple[torch.SymInt, str]] = []

    def fake(tensor: Tensor, varying: dict[int, str]) -> Tensor:
        kinds = [DimDynamic.DYNAMIC if i in varying else DimDynamic.STATIC for i in range(tensor.dim())]
        result = mode.from_tensor(tensor, symbolic_context=StatelessSymbolicContext(kinds))
        for i, field in varying.items():
            symbol: Any = result.shape[i]
            fields[symbol.node.expr] = field
            for earlier, _ in filter(lambda each: each[1] == field, symbols):
                torch._check(symbol == earlier)
            symbols.append((symbol, field))
        return result

    inputs = [fake(weight, {}) for weight in weights]
    inputs += [fake(each, batch.varying(name)) for name, each in zip(batch.example, batch.of(size), strict=True)]

    def traced(*tensors: Tensor) -> list[Tensor]:
        with _OneHotByIndex():
            # Each result gets its own node, even if the function returns a tensor twice.
            return [each.clone() for each in function(*tensors)]

    try:
        graph = make_fx(traced, tracing_mode="symbolic")(*inputs)
    except Exception as cause:
        raise ExportError(
            "PyTorch cannot trace the network. A usual cause is Python code that depends on a tensor's"
            f" values, such as `if x.sum() > 0`. The traceback above shows the line: {cause!s:.300}"
        ) from cause
    # The schema of a batch norm does not say that it changes its statistics.
    graph.graph.eliminate_dead_code(lambda node: node.is_impure() or "batch_norm" in str(node.target))
    graph.recompile()
    for symbol, field in symbols:
        if symbol.node.expr.is_number:
            raise ExportError(f"the network's code fixes the {field} of its inputs at {symbol}, but it must vary")
    return Trace(graph, fields, _turning_points({guard.expr for guard in shapes.guards}, fields, batch, size))


def _turning_points(
    decisions: set[sympy.Basic], fields: dict[sympy.Expr, str], batch: Batch, traced: Size
) -> list[Size]:
    """Returns a small size for each other combination of the decisions on sizes."""
    decisions = {each for each in decisions if each.free_symbols <= fields.keys()}

    def outcome(size: Size) -> tuple[bool, ...]:
        values = {symbol: sympy.Integer(getattr(size, field)) for symbol, field in fields.items()}
        return tuple(bool(each.xreplace(values)) for each in decisions)

    low, high = batch.smallest, batch.largest
    sizes = [Size(rows, traced.length) for rows in range(low.rows, high.rows + 1)]
    sizes += [Size(min(2, high.rows), length) for length in range(low.length, high.length + 1)]
    found: dict[tuple[bool, ...], Size] = {}
    for size in [*sizes, high]:
        found.setdefault(outcome(size), size)
    return list(found.values())
