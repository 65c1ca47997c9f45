"""Exports a network that answers requests."""

import inspect
import os
import tempfile
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn

from . import compiler, package
from .batch import Batch, Size, checked
from .errors import ExportError
from .guards import Guarded
from .network import Network
from .rows import RowProbe
from .tracing import Trace, trace

MAX_ROWS = 256


@dataclass(frozen=True, kw_only=True)
class Length:
    """Declares that the second dimension of some inputs varies, and is the same in all of them.

    `zero_padding` states that zeros behind a sequence do not change its answer, as with an
    attention mask. Requests of different lengths then share a batch. The export checks it.
    """

    inputs: Collection[str]
    maximum: int
    zero_padding: bool
    minimum: int = 1


@dataclass(frozen=True, kw_only=True)
class Serving:
    """The arguments of `export_serving`, for a package beside a training program."""

    example: Mapping[str, Tensor]
    independent_rows: bool
    max_rows: int = MAX_ROWS
    length: Length | None = None
    predict: Callable[..., Any] | None = None


def export_serving(
    network: nn.Module,
    path: str | os.PathLike[str],
    *,
    example: Mapping[str, Tensor],
    independent_rows: bool,
    max_rows: int = MAX_ROWS,
    length: Length | None = None,
    predict: Callable[..., Any] | None = None,
) -> None:
    """Writes a `.pt2` package of `network` in evaluation mode, for the device that it is on.

    Args:
        network: stays unchanged.
        path: is replaced only if the export succeeds.
        example: a valid batch for each input, by name. The first dimension has the rows.
        independent_rows: whether each row's answer depends on that row alone. Only then do
            requests share a batch. The export tries to refute it.
        max_rows: the most rows that are computed at once.
        length: the inputs whose second dimension varies.
        predict: called as `predict(network, *inputs)` in place of the network. Either returns a
            tensor, which is named `output`, a tuple (`output_0`, ...) or a dictionary of tensors.

    Raises:
        ExportError: if the network cannot be exported, or a declaration is false.
    """
    target = Path(path)
    if target.suffix != ".pt2":
        raise ValueError(f"path must end with .pt2, was {path}")
    serving = Serving(
        example=example, independent_rows=independent_rows, max_rows=max_rows, length=length, predict=predict
    )
    target.parent.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target.parent, prefix=".export") as work:
        ServingExport(network, serving).write(Path(work, target.name), {})
        Path(work, target.name).replace(target)


class ServingExport:
    """Traces and checks a network at once, so that a mistake shows before anything is compiled."""

    def __init__(self, network: nn.Module, serving: Serving, trained: Collection[str] = ()) -> None:
        """The declarations must also hold when training has changed the weights in `trained`."""
        if not isinstance(serving.independent_rows, bool):
            raise TypeError(f"independent_rows must be True or False, was {serving.independent_rows!r}")
        self.serving = serving
        self.network = Network(network, serving.predict or self._call)
        self.batch = _batch(serving, self.network.device())
        self.names = list(self.network.weights())
        self.weights = [weight.detach().contiguous() for weight in self.network.weights().values()]
        low, high = self.batch.smallest, self.batch.largest
        length = next((self.batch.example[name].shape[1] for name in self.batch.sequences), 1)
        self.typical = Size(min(high.rows, MAX_ROWS), min(max(length, low.length, 2), high.length))
        few = Size(min(high.rows, 3), self.typical.length)
        with self.network.exporting(evaluation=True), torch.no_grad():
            if changed := self.network.changed_buffers(self.batch.of(few)):
                raise ExportError(f"the network changes its buffers {changed} in evaluation mode")
            self.outputs = list(_named(self.network.call(self.network.weights(), self.batch.of(few))))
            changing = {name: weight for name, weight in self.network.weights().items() if name in trained}
            traced = trace(self._eager, self.weights, self.batch, self.typical, changing)
            self.program = Guarded(traced, self.names, by_row=True)
            self.sizes = sorted({low, few, Size(few.rows, high.length), *traced.turning_points})
            for size in self.sizes:
                compiler.require_valid_example(self.program, self.weights, self.batch.of(size))
            self.output_ports = [
                self._output(traced, *each) for each in zip(self.outputs, traced.outputs(), strict=True)
            ]
            self.knows_row = self._probe(self.weights)
            if trained:
                later = self._probe(self.network.as_if_trained(trained))
                self.knows_row = list(map(all, zip(self.knows_row, later, strict=True)))

    def _call(self, network: nn.Module, *inputs: Tensor) -> Any:
        if self.batch.example.keys() <= inspect.signature(network.forward).parameters.keys():
            return network(**dict(zip(self.batch.example, inputs, strict=True)))
        return network(*inputs)

    def _eager(self, *tensors: Tensor) -> Sequence[Tensor]:
        weights = dict(zip(self.names, tensors, strict=False))
        return list(_named(self.network.call(weights, tensors[len(weights) :])).values())

    def _joins(self) -> bool:
        return self.serving.independent_rows and self.batch.largest.rows > 1

    def _pads(self) -> bool:
        return self.serving.length is not None and self.serving.length.zero_padding

    def _output(self, traced: Trace, name: str, result: Tensor) -> package.Entries:
        shape = [traced.dimension(size) for size in result.shape]
        found = f"the output {name} has the shape {[size or '?' for size in shape]}"
        if None in shape:
            raise ExportError(f"{found}, but each size must be constant, the rows or the length")
        if self._joins() and (shape[:1] != ["rows"] or "rows" in shape[1:]):
            raise ExportError(f"independent_rows is True, but {found}: only its first size must be the rows")
        if self._pads() and "length" in shape[2:]:
            raise ExportError(f"zero_padding is True, but {found}: only its second size may be the length")
        return package.port(name, result, [size for size in shape if size is not None])

    def _probe(self, weights: Sequence[Tensor]) -> list[bool]:
        probe = RowProbe(self.program, weights, self.batch, self.typical.length)
        if self._pads():
            probe.require_harmless_padding(self.outputs)
        if not self._joins():
            return [False] * len(self.program.guards)
        probe.require_independence(self.outputs)
        return probe.guards_that_know_the_row()

    def write(self, path: Path, origin: package.Entries) -> None:
        batch, guards = self.batch, self.program.guards
        with self.network.exporting(evaluation=True), torch.no_grad():
            compiled = compiler.compile_guarded(path, self.program, self.weights, batch, self.typical)
            batches = map(batch.of, self.sizes)
            rounding = self.program.trace.rounding()
            compiler.require_equal_results(compiled, self._eager, self.outputs, self.weights, batches, rounding)
            working = compiler.working_bytes(compiled, [*self.weights, *batch.of(batch.largest)])
        checks: list[package.Entries] = [
            {"name": guard.message, "knowsRow": knows} for guard, knows in zip(guards, self.knows_row, strict=True)
        ]
        entries: package.Entries = {
            "kind": "serving",
            "independentRows": self._joins(),
            "zeroPadding": self._pads(),
            "workingBytes": working,
            **package.batch_entries(batch),
            **package.numbered("weight", list(map(package.port, self.names, self.weights))),
            **package.numbered("output", self.output_ports),
            **package.numbered("guard", checks),
        }
        package.complete(path, self.network.device(), entries | origin, self.weights)


def _batch(serving: Serving, device: torch.device) -> Batch:
    example, length = checked(serving.example, device), serving.length
    if serving.max_rows < 1:
        raise ValueError(f"max_rows must be at least 1, was {serving.max_rows}")
    if length is None:
        return Batch(example, (), Size(1, 1), Size(serving.max_rows, 1))
    if not 1 <= length.minimum < length.maximum:
        raise ValueError(f"a length must have 1 <= minimum < maximum, had {length.minimum} and {length.maximum}")
    candidates = [name for name, tensor in example.items() if tensor.dim() > 1]
    if not length.inputs or not set(length.inputs) <= set(candidates):
        raise ValueError(f"the inputs of a length must be some of {candidates}, were {length.inputs!r}")
    return Batch(example, length.inputs, Size(1, length.minimum), Size(serving.max_rows, length.maximum))


def _named(result: Any) -> dict[str, Tensor]:
    if isinstance(result, Mapping):
        named = dict(result)
    elif isinstance(result, tuple | list):
        named = {f"output_{i}": each for i, each in enumerate(result)}
    else:
        named = {"output": result}
    for name, each in named.items():
        if not isinstance(each, Tensor):
            raise ExportError(
                f"the output {name} must be a tensor, was {type(each).__name__}: select the outputs with predict"
            )
    return named
