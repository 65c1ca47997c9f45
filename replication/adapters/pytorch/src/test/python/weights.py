"""The side of safetensors and PyTorch in SafetensorsTest: weights.py write|joined|exported FOLDER."""
import json
import pathlib
import sys

import safetensors.torch as st
import torch

task, folder = sys.argv[1], pathlib.Path(sys.argv[2])


class Tied(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.wte = torch.nn.Embedding(500, 64)
        self.norm = torch.nn.BatchNorm1d(64)
        self.lm_head = torch.nn.Linear(64, 500, bias=False)
        self.lm_head.weight = self.wte.weight
        self.register_buffer("salts", torch.tensor([2**62 + 1, -(2**24) - 1]))
        self.register_buffer("order", torch.arange(128, dtype=torch.int32).flip(0)[::2] // 2)
        self.register_buffer("mask", torch.arange(64) % 5 > 0)

    def forward(self, tokens):
        return self.lm_head(self.norm(self.wte(tokens)[:, self.order.long()] * self.mask))


def require_equal(read, expected):
    assert read.keys() == expected.keys(), (read.keys(), expected.keys())
    for name, tensor in expected.items():
        wanted = tensor.float() if tensor.is_floating_point() else tensor
        assert read[name].dtype == wanted.dtype and read[name].tolist() == wanted.tolist(), name


if task == "write":
    torch.manual_seed(1)
    torch.jit.script(Tied()).save(str(folder / "tied.pt"))
    st.save_model(Tied(), str(folder / "tied.safetensors"))
    torch.save(Tied().state_dict(), folder / "pytorch_model.bin")
    torch.save(Tied().state_dict(), folder / "old.bin", _use_new_zipfile_serialization=False)

    tensors = {str(kind): torch.randn(301, 33).to(kind) for kind in (torch.float64, torch.float32, torch.float16, torch.bfloat16)}
    for kind in torch.int64, torch.int32, torch.int16, torch.int8, torch.uint32, torch.uint16, torch.uint8:
        tensors[str(kind)] = torch.tensor([torch.iinfo(kind).min, 1, torch.iinfo(kind).max], dtype=kind)
    tensors["torch.bool"] = torch.tensor([True, False, True])
    st.save_file(tensors, folder / "whole.safetensors")
    files = {name: f"model-{i % 3 + 1:05}-of-00003.safetensors" for i, name in enumerate(tensors)}
    for file in set(files.values()):
        st.save_file({name: tensors[name] for name in files if files[name] == file}, folder / file, {"format": "pt"})
    index = {"metadata": {"total_size": sum(tensor.nbytes for tensor in tensors.values())}, "weight_map": files}
    (folder / "model.safetensors.index.json").write_text(json.dumps(index, indent=2))
    for name, tensor in st.load_file(folder / "whole.safetensors").items():
        floats = tensor.is_floating_point()
        print(name, "floats" if floats else "integers", *(tensor.float() if floats else tensor.long()).flatten().tolist())
elif task == "joined":
    require_equal(st.load_file(folder / "joined.safetensors"), st.load_file(folder / "whole.safetensors"))
else:
    expected, network = Tied(), Tied()
    st.load_model(expected, folder / "tied.safetensors")
    exported = st.load_file(folder / "exported.safetensors")
    network.salts.zero_()
    network.load_state_dict(exported)
    for name in "wte.weight", "lm_head.weight", "salts", "order", "mask":
        assert torch.equal(network.state_dict()[name], expected.state_dict()[name]), name
    assert exported["norm.num_batches_tracked"].dtype == torch.int64
    st.load_model(network, folder / "rewritten.safetensors")
