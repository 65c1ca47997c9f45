"""The program that takes an optimizer's step. Java computes its coefficients for each tensor."""

from collections.abc import Sequence
from pathlib import Path

import torch
from torch import Tensor

from . import compiler, package

BLOCK = 64
"""Tensors whose size is a multiple of this look up their coefficients once for each block."""

COEFFICIENTS = 13


class Update(torch.nn.Module):
    """One formula for SGD, momentum, Adam and AdamW. Java's `UpdateRule` describes it.

    The arguments are the table of coefficients, the limit of the gradient's norm, and five tensors
    for each part of the state: the owner of each block, the parameters, the sum of gradients, and
    the optimizer's two vectors. The result is the largest magnitude of a new parameter.
    """

    def forward(self, table: Tensor, max_norm: Tensor, *tensors: Tensor) -> tuple[Tensor]:
        parts = [tensors[i : i + 5] for i in range(0, len(tensors), 5)]
        rules = [[column[owners].unsqueeze(1) for column in table.unbind(1)] for owners, *_ in parts]
        squares = [(part[2] * rule[0] * rule[1]).square().sum() for part, rule in zip(parts, rules, strict=True)]
        factor = (max_norm / (torch.stack(squares).sum().sqrt() + 1e-6)).clamp(max=1)
        largest = []
        for (_, parameters, total, mean, square), rule in zip(parts, rules, strict=True):
            scale, clips, decay, keep1, gain1, keep2, gain2, by_mean, by_gradient, by_root, epsilon, rate, shrink = rule
            gradient = total * scale * torch.where(clips > 0, factor, 1) + decay * parameters
            mean.copy_(_flushed(keep1 * mean + gain1 * gradient))
            square.copy_(_flushed(keep2 * square + gain2 * gradient * gradient))
            change = (by_mean * mean + by_gradient * gradient) / (by_root * square.sqrt() + epsilon)
            parameters.copy_(parameters * shrink - rate * change)
            largest.append(parameters.abs().amax(1).amax())
        return (torch.stack(largest).amax().reshape(1),)


def _flushed(moment: Tensor) -> Tensor:
    """Processors are slow with subnormal numbers, which moments without gradients would become."""
    return moment.masked_fill(moment.abs() < 1e-36, 0)


def write_update(path: Path, state: Sequence[Tensor], origin: package.Entries, *, exact: bool) -> None:
    """Compiles the update of a state whose tensors of whole blocks come first."""
    device = state[0].device
    owners, tensors, parts = [], [], []
    for width in (BLOCK, 1):
        counts = [each.numel() // width if (each.numel() % BLOCK == 0) == (width == BLOCK) else 0 for each in state]
        if any(counts):
            owners.append(torch.arange(len(state)).repeat_interleave(torch.tensor(counts)).int().to(device))
            vectors = [torch.rand(sum(counts), width, device=device) for _ in range(4)]
            tensors += [owners[-1], *vectors]
            parts.append(package.port(f"blocks of {width}", vectors[0]))
    settings = [torch.rand(len(state), COEFFICIENTS, device=device), torch.ones(1, device=device)]
    compiler.compile_module(path, Update(), [*settings, *tensors], None, {"deterministic": exact})
    entries: package.Entries = {
        "kind": "update",
        "workingBytes": 0,
        **package.numbered("part", parts),
        **package.numbered("weight", [package.port("owners", each) for each in owners]),
    }
    package.complete(path, device, entries | origin, owners)
