"""Refuses values that vary in eager PyTorch, but would be constants of the exported program."""

import contextlib
import pickle
import random
import sys
from collections.abc import Iterator, Mapping

import torch
from torch import Tensor, fx
from torch._subclasses.fake_tensor import FakeTensor

from .errors import ExportError


def require_no_weight(graph: fx.GraphModule, trained: Mapping[str, Tensor]) -> None:
    """Raises if the graph has one of the `trained` weights as a constant, not only as an input."""
    storages = {each.untyped_storage().data_ptr() for each in _constants(graph) if each.numel()}
    for name, weight in trained.items():
        if weight.untyped_storage().data_ptr() in storages:
            raise ExportError(
                f"the code keeps its own reference to {name}, which would stay at its initial value."
                " Read it from the network in each call, for example with `network.parameters()`"
            )


def require_equal(first: fx.GraphModule, second: fx.GraphModule) -> None:
    """Raises if two traces of one function differ."""
    if any(isinstance(each, FakeTensor) for each in _constants(second)):
        return  # The network has cached a tensor of the first trace, so the traces must differ.
    pairs = zip(_constants(first), _constants(second), strict=True)
    if first.code != second.code or not all(
        a.shape == b.shape and torch.allclose(a, b, rtol=0, atol=0, equal_nan=True) for a, b in pairs
    ):
        raise ExportError(
            "a value of Python changes from call to call, but the program would keep the first one."
            " Count in a float32 buffer of the network, and draw random numbers with torch"
        )


@contextlib.contextmanager
def refusing_other_generators() -> Iterator[None]:
    """Raises if the block draws from a global generator. Two traces can miss a rare event."""
    before = _generator_states()
    yield
    if _generator_states() != before:
        raise ExportError(
            "the code draws random numbers with Python or numpy, but the program would keep the first ones."
            " Draw them with torch, on the network's device"
        )


def _generator_states() -> bytes:
    numpy = sys.modules.get("numpy")
    return pickle.dumps((random.getstate(), numpy and numpy.random.get_state()))


def _constants(graph: fx.GraphModule) -> list[Tensor]:
    values = [getattr(graph, str(node.target)) for node in graph.graph.nodes if node.op == "get_attr"]
    return [each for each in values if isinstance(each, Tensor)]
