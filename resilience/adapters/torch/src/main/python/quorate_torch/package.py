"""Adds Quorate's manifest and the weights to a package. Java's `PackageFile` describes the format."""

import json
import platform
import re
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path

import torch
from torch import Tensor

from .batch import Batch
from .errors import ExportError

type Entries = dict[str, object]

FORMAT = 1
TYPES = {
    torch.bool: "BOOL",
    torch.uint8: "UINT8",
    torch.int8: "INT8",
    torch.int16: "INT16",
    torch.int32: "INT32",
    torch.int64: "INT64",
    torch.float16: "FP16",
    torch.bfloat16: "BF16",
    torch.float32: "FP32",
    torch.float64: "FP64",
}
INSTRUCTIONS = re.compile(r"(avx|amx|sse4|bmi|sve|asimd).*|fma|f16c|bf16|i8mm")


def port(name: str, tensor: Tensor, shape: Iterable[int | str] | None = None) -> Entries:
    """Describes an input, an output or a weight."""
    if tensor.dtype not in TYPES:
        raise ExportError(f"{name} must have one of the types {list(TYPES)}, had {tensor.dtype}")
    sizes = tensor.shape if shape is None else shape
    return {"name": name, "type": TYPES[tensor.dtype], "shape": " ".join(map(str, sizes))}


def numbered(kind: str, items: Sequence[Entries]) -> Entries:
    sections = {f"{kind}.{i}.{key}": value for i, item in enumerate(items) for key, value in item.items()}
    return {f"{kind}s": len(items), **sections}


def batch_entries(batch: Batch) -> Entries:
    """Describes the inputs, and the limits of their sizes."""
    inputs = []
    for name, tensor in batch.example.items():
        varying = ["rows", "length"] if name in batch.sequences else ["rows"]
        inputs.append(port(name, tensor, [*varying, *tensor.shape[len(varying) :]]))
    return numbered("input", inputs) | {
        "minRows": batch.smallest.rows,
        "maxRows": batch.largest.rows,
        "minLength": batch.smallest.length,
        "maxLength": batch.largest.length,
    }


def bytes_of(tensor: Tensor) -> memoryview:
    return tensor.detach().cpu().contiguous().view(-1).view(torch.uint8).numpy().data


def complete(
    path: Path, device: torch.device, entries: Entries, weights: Sequence[Tensor], files: Mapping[str, bytes] = {}
) -> None:
    """Appends to the package that PyTorch has written."""
    flags = sorted({word for word in Path("/proc/cpuinfo").read_text().split() if INSTRUCTIONS.fullmatch(word)})
    manifest: Entries = {
        "format": FORMAT,
        "pytorch": ".".join(re.findall(r"\d+", torch.__version__)[:3]),
        "device": "sm{}{}".format(*torch.cuda.get_device_capability(device)) if device.type == "cuda" else "cpu",
        "machine": platform.machine(),
        "instructions": " ".join(flags),
    }
    # The escapes of a JSON string are those of a Java properties file.
    lines = [f"{key}={json.dumps(str(value))[1:-1]}\n" for key, value in (manifest | entries).items()]
    with zipfile.ZipFile(path, "a") as archive:
        folder = archive.namelist()[0].split("/")[0] + "/quorate/"
        archive.writestr(folder + "manifest.properties", "".join(lines))
        for name, content in files.items():
            archive.writestr(folder + name, content)
        for i, weight in enumerate(weights):
            archive.writestr(f"{folder}weights/{i}", bytes_of(weight))
