"""A network as a function of its weights and inputs."""

import contextlib
from collections.abc import Callable, Collection, Iterator, Sequence
from typing import Any

import torch
from torch import Tensor, nn

from .errors import ExportError

PREFIX = "network."


class Network(nn.Module):
    """Joins a network with the function that calls it. Tied weights have one name."""

    def __init__(self, network: nn.Module, function: Callable[..., Any]) -> None:
        super().__init__()
        if not isinstance(network, nn.Module):
            raise TypeError(f"network must be a torch.nn.Module, was {type(network).__name__}")
        self.network = network
        self.function = function

    def forward(self, *inputs: Tensor) -> Any:
        return self.function(self.network, *inputs)

    def weights(self) -> dict[str, Tensor]:
        """Returns all parameters and buffers."""
        return dict(self.network.named_parameters()) | dict(self.network.named_buffers())

    def saved_names(self) -> dict[str, list[str]]:
        """Returns the names that `state_dict` has for each weight."""
        saved = self.network.state_dict(keep_vars=True)
        return {
            name: [key for key, value in saved.items() if value is weight] for name, weight in self.weights().items()
        }

    def device(self) -> torch.device:
        devices = {weight.device for weight in self.weights().values()} or {torch.device("cpu")}
        if len(devices) > 1 or next(iter(devices)).type not in ("cpu", "cuda"):
            found = sorted(map(str, devices))
            raise ExportError(f"the weights must be on the CPU or on one CUDA device, were on {found}")
        device = devices.pop()
        if device.index:
            raise ExportError(f"the weights must be on cuda:0, were on {device}: set CUDA_VISIBLE_DEVICES instead")
        return device

    def call(self, weights: dict[str, Tensor], inputs: Sequence[Tensor]) -> Any:
        """Computes with other `weights`, which also receive the buffers that the network assigns."""
        named = {PREFIX + name: weight for name, weight in weights.items()}
        result = torch.func.functional_call(self, named, tuple(each.clone() for each in inputs))
        weights.update({name: named[PREFIX + name] for name in weights})
        return result

    def changed_buffers(self, inputs: Sequence[Tensor]) -> list[str]:
        """Returns the buffers that a call changes, such as the statistics of batch norms."""
        before = dict(self.network.named_buffers())
        after = {name: buffer.clone() for name, buffer in before.items()}
        with torch.no_grad():
            self.call(after, inputs)
        return [name for name in before if not torch.equal(before[name], after[name])]

    def as_if_trained(self, names: Collection[str]) -> list[Tensor]:
        """Returns the weights, with noise on those in `names`. Initial zeros can hide a dependence."""
        weights = {name: weight.detach().contiguous() for name, weight in self.weights().items()}
        for name in names:
            weight = weights[name]
            noise = 0.3 * (float(weight.square().mean().sqrt()) or 0.3) * torch.randn_like(weight)
            owner, _, field = name.rpartition(".")
            layer = self.network.get_submodule(owner)
            if field == "weight" and (padding := getattr(layer, "padding_idx", None)) is not None:
                noise[padding] = 0  # An embedding never trains this row.
            is_parameter = isinstance(getattr(layer, field), nn.Parameter)
            weights[name] = weight + (noise if is_parameter else noise.abs())  # A variance stays positive.
        return list(weights.values())

    @contextlib.contextmanager
    def exporting(self, *, evaluation: bool) -> Iterator[None]:
        """Turns off the fused layers without a C interface, and restores all settings at the end."""
        modes = {module: module.training for module in self.network.modules()}
        fast_path = torch.backends.mha.get_fastpath_enabled()
        device = self.device()
        with contextlib.ExitStack() as stack:
            stack.enter_context(torch.random.fork_rng([device] if device.type == "cuda" else []))
            if any(isinstance(module, nn.RNNBase) for module in modes):
                stack.enter_context(torch.backends.mkldnn.flags(enabled=False))
                stack.enter_context(torch.backends.cudnn.flags(enabled=False))
            torch.backends.mha.set_fastpath_enabled(False)
            if evaluation:
                self.network.eval()
            try:
                yield
            finally:
                torch.backends.mha.set_fastpath_enabled(fast_path)
                for module, mode in modes.items():
                    module.training = mode
