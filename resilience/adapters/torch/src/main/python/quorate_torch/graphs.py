"""Builds the library with which a worker replays a program as a CUDA graph."""

import os
import subprocess
import warnings
from collections.abc import Sequence
from pathlib import Path

import torch
from torch import Tensor
from torch.utils import cpp_extension

from .errors import ExportError
from .tracing import Function


def can_be_recorded(compiled: Function, tensors: Sequence[Tensor]) -> bool:
    """Returns whether the program runs on a GPU, and never waits for it."""
    if not tensors[-1].is_cuda:
        return False
    mode = torch.cuda.get_sync_debug_mode()
    with warnings.catch_warnings(action="ignore"):  # PyTorch calls this mode a prototype.
        torch.cuda.set_sync_debug_mode("error")
    try:
        compiled(*tensors)
    except RuntimeError:
        return False
    finally:
        torch.cuda.set_sync_debug_mode(mode)
    return True


def build_library(folder: Path) -> bytes:
    library = folder / "graphs.so"
    command = [os.environ.get("CXX", "g++"), "-std=c++20", "-O1", "-shared", "-fPIC", "-s", "-o", str(library)]
    command += [str(Path(__file__).with_suffix(".cpp"))]
    command += [f"-I{each}" for each in cpp_extension.include_paths("cuda")]
    command += [f"-L{each}" for each in cpp_extension.library_paths("cuda")]
    result = subprocess.run([*command, "-ltorch_cuda", "-lc10"], capture_output=True, text=True, check=False)
    if result.returncode != 0:
        raise ExportError(f"the support for CUDA graphs does not compile: {result.stderr:.2000}")
    content = library.read_bytes()
    library.unlink()
    return content
