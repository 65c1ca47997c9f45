"""Exports the gradient of a network, and the optimizer's step."""

import contextlib
import dataclasses
import hashlib
import os
import tempfile
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn

from . import compiler, constants, graphs, package
from .batch import Batch, Size, checked
from .errors import ExportError
from .guards import Guarded
from .network import Network
from .serving import Serving, ServingExport
from .tracing import trace
from .update import BLOCK, write_update

RESULTS = ("the gradient", "the loss", "the weight")
SERVING = "serving.pt2"
# A repeated forward pass would use the initial weights, and draw other numbers for dropout.
RECOMPUTATION = (
    "activation checkpointing cannot be exported, nor can other hooks on saved tensors. Turn it off, and save"
    " memory with a smaller batch and more shards"
)


def export_training(
    network: nn.Module,
    folder: str | os.PathLike[str],
    *,
    objective: Callable[..., tuple[Tensor, Tensor | float]],
    example: Mapping[str, Tensor],
    exact: bool = False,
    serving: Serving | None = None,
) -> None:
    """Writes the programs that train `network` on the device that it is on.

    Args:
        network: stays unchanged. Its parameters are the initial ones, and each layer keeps its
            mode. Parameters without `requires_grad`, or that the loss does not reach, are frozen.
        folder: receives `gradient.pt2`, `update.pt2` and perhaps `serving.pt2`.
        objective: called as `objective(network, *inputs)`. Returns the sum of the examples'
            losses, not their mean, and the sum of their weights, such as their number.
        example: the largest batch of one shard for each input, by name. Smaller batches work too.
        exact: whether equal steps give equal bits. That costs a few percent of the speed.
        serving: describes a package in evaluation mode, into which Java puts trained weights.

    Raises:
        ExportError: if the network cannot be exported, or differs from eager PyTorch.
        RuntimeError: from PyTorch, if the network uses activation checkpointing.
    """
    target = Path(folder)
    joined = Network(network, objective)
    with _training(joined, exact=exact):
        gradient = _GradientExport(joined, checked(example, joined.device()))
    served = ServingExport(network, serving, gradient.state) if serving else None
    origin: package.Entries = {"frozenDigest": gradient.frozen_digest()}
    target.mkdir(parents=True, exist_ok=True)
    with tempfile.TemporaryDirectory(dir=target, prefix=".export") as work:
        with _training(joined, exact=exact):
            gradient.write(Path(work, "gradient.pt2"), origin, exact=exact)
            write_update(Path(work, "update.pt2"), gradient.weights[: len(gradient.state)], origin, exact=exact)
        if served:
            served.write(Path(work, SERVING), origin)
        (target / SERVING).unlink(missing_ok=True)  # It may belong to another network.
        for file in Path(work).iterdir():
            file.replace(target / file.name)


@contextlib.contextmanager
def _training(network: Network, *, exact: bool) -> Iterator[None]:
    settings: Any = torch.utils.deterministic
    before = torch.are_deterministic_algorithms_enabled(), settings.fill_uninitialized_memory
    torch.use_deterministic_algorithms(exact)
    settings.fill_uninitialized_memory = False
    try:
        with network.exporting(evaluation=False), torch.enable_grad():
            yield
    finally:
        torch.use_deterministic_algorithms(before[0])
        settings.fill_uninitialized_memory = before[1]


class _GradientExport:
    """The state is one vector of the trained parameters and the statistics. All else is frozen."""

    def __init__(self, network: Network, example: Mapping[str, Tensor]) -> None:
        self.network = network
        rows = len(next(iter(example.values())))
        self.batch = Batch(example, (), Size(1, 1), Size(rows, 1))
        self.few = Size(min(rows, 3), 1)
        weights = network.weights()
        self.changed = network.changed_buffers(self.batch.of(self.few))
        # Batch norms count their calls, but only read that count without a momentum.
        self.statistics = [name for name in self.changed if not name.endswith("num_batches_tracked")]
        self.trained = self._reached([name for name, weight in weights.items() if weight.requires_grad])
        for name in (*self.trained, *self.statistics):
            if weights[name].dtype != torch.float32:
                raise ExportError(
                    f"{name} changes during training, so it must be float32, was {weights[name].dtype}."
                    " Use torch.autocast in the objective for a lower precision"
                )
        # Tensors of whole blocks come first, so that most tensors are aligned without gaps.
        self.state = sorted([*self.trained, *self.statistics], key=lambda name: weights[name].numel() % BLOCK != 0)
        self.names = [*self.state, *(name for name in weights if name not in self.state)]
        self.weights = [weights[name].detach().contiguous() for name in self.names]
        if rows > 1 and not self._takes_one_row():
            self.batch = dataclasses.replace(self.batch, smallest=Size(2, 1))

    def _loss(self, weights: dict[str, Tensor], inputs: Sequence[Tensor]) -> tuple[Tensor, Tensor]:
        result = self.network.call(weights, inputs)
        if not isinstance(result, tuple) or len(result) != 2 or not isinstance(result[0], Tensor) or result[0].dim():
            raise ExportError(
                "objective must return the sum of the losses as a scalar tensor, and the sum of their weights;"
                f" returned {result!r:.200}"
            )
        loss, weight = result
        return loss.float(), torch.zeros((), device=loss.device) + weight

    def _reached(self, names: Sequence[str]) -> list[str]:
        weights = self.network.weights()
        weights |= {name: weights[name].clone() for name in self.changed}
        with torch.autograd.graph.disable_saved_tensors_hooks(RECOMPUTATION):
            loss, _ = self._loss(weights, self.batch.of(self.few))
        if not loss.requires_grad:
            raise ExportError("the loss depends on no parameter that requires a gradient")
        gradients = torch.autograd.grad(loss, [weights[name] for name in names], allow_unused=True)
        return [name for name, each in zip(names, gradients, strict=True) if each is not None and each.numel()]

    def _takes_one_row(self) -> bool:
        try:
            self._step(*self.weights, *self.batch.of(Size(1, 1)))
        except ValueError:  # A batch norm needs two values.
            return False
        return True

    def _step(self, *tensors: Tensor) -> Sequence[Tensor]:
        before = dict(zip(self.names, tensors, strict=False))
        weights = before | {name: before[name].detach().requires_grad_() for name in self.trained}
        weights |= {name: before[name].clone() for name in self.changed}
        loss, weight = self._loss(weights, tensors[len(before) :])
        gradients = torch.autograd.grad(loss, [weights[name] for name in self.trained])
        parts = {name: each.to_dense() for name, each in zip(self.trained, gradients, strict=True)}
        # The change of a statistic travels as a gradient does, so the shards' changes are averaged.
        weight = weight.detach().float()
        parts |= {name: (before[name] - weights[name].detach()) * weight for name in self.statistics}
        total = torch.cat([parts[name].reshape(-1) for name in self.state])
        return total, loss.detach(), weight, total.abs().amax()

    def write(self, path: Path, origin: package.Entries, *, exact: bool) -> None:
        batch, weights = self.batch, self.weights
        changing = {name: weight for name, weight in self.network.weights().items() if name in self.state}
        with constants.refusing_other_generators():
            traced = trace(self._step, weights, batch, batch.largest, changing)
        program = Guarded(traced, self.names, by_row=False)
        compiler.require_valid_example(program, weights, batch.of(self.few))
        # With fallback_random, dropout draws the numbers that eager PyTorch draws.
        compiled = compiler.compile_guarded(
            path, program, weights, batch, batch.largest, deterministic=exact, fallback_random=exact
        )
        batches = map(batch.of, sorted({batch.smallest, self.few, *traced.turning_points}))
        compiler.require_equal_results(compiled, self._step, RESULTS, weights, batches, traced.rounding())
        largest = [*weights, *batch.of(batch.largest)]
        entries: package.Entries = {
            "kind": "gradient",
            "exact": exact,
            "random": traced.is_random(),
            "threads": torch.get_num_threads(),
            "tf32": torch.backends.cuda.matmul.fp32_precision == "tf32",
            "workingBytes": compiler.working_bytes(compiled, largest),
            **package.batch_entries(batch),
            **package.numbered("weight", self._weight_entries()),
            **package.numbered("guard", [{"name": each.message, "knowsRow": False} for each in program.guards]),
        }
        # PyTorch's deterministic operators cannot all be recorded.
        records = not exact and not traced.draws_on_cpu() and graphs.can_be_recorded(compiled, largest)
        files = {"graphs.so": graphs.build_library(path.parent)} if records else {}
        package.complete(path, self.network.device(), entries | origin, weights, files)

    def _weight_entries(self) -> list[package.Entries]:
        saved = self.network.saved_names()
        roles = dict.fromkeys(self.trained, "TRAINED") | dict.fromkeys(self.statistics, "STATISTIC")
        return [
            package.port(name, weight) | {"role": roles.get(name, "FROZEN"), "savedAs": "\n".join(saved[name])}
            for name, weight in zip(self.names, self.weights, strict=True)
        ]

    def frozen_digest(self) -> str:
        """Identifies the network by its names, its shapes and its frozen values."""
        digest = hashlib.sha256()
        for name, weight in zip(self.names, self.weights, strict=True):
            digest.update(f"{name}{list(weight.shape)}".encode())
            if name not in self.state and name not in self.changed:
                digest.update(package.bytes_of(weight))
        return digest.hexdigest()
