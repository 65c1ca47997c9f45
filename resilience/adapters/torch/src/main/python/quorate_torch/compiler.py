"""Compiles a module with AOTInductor, and checks the result against eager PyTorch."""

import ctypes
import json
import zipfile
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

import torch
import torch._inductor.codecache
from torch import Tensor
from torch._inductor.package.package import load_package

from .batch import Batch, Size
from .comparison import Expected
from .errors import ExportError
from .guards import Guarded
from .tracing import Function

OPTIONS = {
    # One library holds all kernels, so that no files must stay beside it.
    "aot_inductor.embed_kernel_binary": True,
    # The assembler's object would ask for an executable stack, which newer C libraries refuse.
    "aot_inductor.use_consts_asm_build": False,
    # The serving machine may have other cores than the exporting one.
    "cpp.dynamic_threads": True,
}


def _vector_options() -> dict[str, bool]:
    """Keeps the vector instructions of the processor with conda's PyTorch.

    Its mathematical functions are in a library of their own, which Inductor's trial of the
    instructions does not load. Inductor would then silently write scalar code.
    """
    folder = (Path(torch.__file__).parent / "lib" / "libtorch.so").resolve().parent
    for library in folder.glob("libsleef.so*"):
        ctypes.CDLL(str(library), ctypes.RTLD_GLOBAL)
        return {"cpp.vec_isa_ok": True}
    return {}


def compile_module(
    path: Path, module: torch.nn.Module, inputs: Sequence[Tensor], shapes: Any, options: Mapping[str, Any]
) -> Function:
    """Writes PyTorch's package to `path`, and returns its program."""
    try:
        with torch.no_grad():
            program = torch.export.export(module, tuple(inputs), dynamic_shapes=shapes)
            torch._inductor.aoti_compile_and_package(
                program, package_path=str(path), inductor_configs=OPTIONS | _vector_options() | dict(options)
            )
    except Exception as cause:
        raise ExportError(f"PyTorch cannot compile the network: {cause!s:.600}") from cause
    with zipfile.ZipFile(path) as archive:
        lists = [json.loads(archive.read(name)) for name in archive.namelist() if name.endswith(".wrapper.json")]
    if missing := sorted({node["node"]["target"] for each in lists for node in each["nodes"]}):
        raise ExportError(f"the network uses operators that PyTorch's C interface lacks: {', '.join(missing)}")
    loaded = load_package(str(path), run_single_threaded=True)
    return lambda *tensors: loaded.loader.run(list(tensors))


def compile_guarded(
    path: Path, module: Guarded, weights: Sequence[Tensor], batch: Batch, size: Size, **options: Any
) -> Function:
    """Compiles for all sizes of `batch`, and tunes the kernels for `size`."""
    dimensions = {
        field: torch.export.Dim(field, min=low, max=high)
        for field, low, high in zip(Size._fields, batch.smallest, batch.largest, strict=True)
        if low < high
    }
    shapes: list[dict[int, Any] | None] = [None] * len(weights)
    shapes += [{i: dimensions[field] for i, field in batch.varying(name).items()} for name in batch.example]
    inputs = batch.of(size)
    if inputs[0].is_cuda and torch.ops.aten.convolution.default in module.trace.operators():
        options["force_layout_optimization"] = True  # It is off by default if sizes vary.
    return compile_module(path, module, [*weights, *inputs], (tuple(shapes),), options)


def require_valid_example(module: Guarded, weights: Sequence[Tensor], inputs: Sequence[Tensor]) -> None:
    """Raises if a guard finds an invalid value in the example."""
    with torch.no_grad():
        marks = module(*weights, *inputs)[-1]
    if problem := module.violation(marks):
        raise ExportError(f"the example is invalid with the shapes {[list(each.shape) for each in inputs]}: {problem}")


def require_equal_results(
    compiled: Function,
    eager: Function,
    names: Sequence[str],
    weights: Sequence[Tensor],
    batches: Iterable[Sequence[Tensor]],
    rounding: float,
) -> None:
    """Raises if the program differs from eager PyTorch on one of the batches."""
    for inputs in batches:
        if difference := Expected(eager, weights, inputs, rounding).difference(names, compiled(*weights, *inputs)):
            raise ExportError(
                f"the compiled program differs from eager PyTorch for the shapes"
                f" {[list(each.shape) for each in inputs]}: {difference}."
                " A usual cause is Python code that depends on the size of an input"
            )


def working_bytes(compiled: Function, tensors: Sequence[Tensor]) -> int:
    """Returns the GPU's memory that a call needs beside its arguments; 0 on a CPU."""
    device = tensors[-1].device
    if device.type != "cuda":
        return 0
    torch.cuda.reset_peak_memory_stats(device)
    before = torch.cuda.memory_allocated(device)
    compiled(*tensors)
    return torch.cuda.max_memory_allocated(device) - before
