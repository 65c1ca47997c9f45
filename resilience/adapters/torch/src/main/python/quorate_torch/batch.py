"""An example batch, and the other sizes that it may have."""

from collections.abc import Collection, Mapping
from dataclasses import dataclass
from typing import NamedTuple

import torch
from torch import Tensor


class Size(NamedTuple):
    """The first dimension of all inputs, and the second of those whose length varies."""

    rows: int
    length: int


@dataclass(frozen=True)
class Batch:
    """The inputs of a program. Each size between `smallest` and `largest` is valid."""

    example: Mapping[str, Tensor]
    sequences: Collection[str]
    smallest: Size
    largest: Size

    def of(self, size: Size) -> list[Tensor]:
        """Cuts or repeats the example."""
        inputs = []
        for name, tensor in self.example.items():
            for dimension, count in enumerate(size if name in self.sequences else size[:1]):
                places = torch.arange(count, device=tensor.device) % tensor.shape[dimension]
                tensor = tensor.index_select(dimension, places)
            inputs.append(tensor.contiguous())
        return inputs

    def varying(self, name: str) -> dict[int, str]:
        """Returns the dimensions of an input that vary, each with its field of `Size`."""
        fields = Size._fields if name in self.sequences else Size._fields[:1]
        return {i: field for i, field in enumerate(fields) if self.smallest[i] < self.largest[i]}


def checked(example: Mapping[str, Tensor], device: torch.device) -> dict[str, Tensor]:
    """Returns a user's example on `device`."""
    if not isinstance(example, Mapping) or not example:
        raise TypeError(f"example must map the names of inputs to tensors, was {example!r:.80}")
    for name, tensor in example.items():
        if not isinstance(tensor, Tensor) or tensor.dim() == 0 or tensor.numel() == 0:
            raise ValueError(f"example[{name!r}] must be a tensor with rows, was {tensor!r:.80}")
    rows = {name: len(tensor) for name, tensor in example.items()}
    if len(set(rows.values())) > 1:
        raise ValueError(f"the inputs of example must have equally many rows, had {rows}")
    return {name: tensor.detach().to(device) for name, tensor in example.items()}
