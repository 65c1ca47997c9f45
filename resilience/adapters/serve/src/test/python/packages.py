"""Serves one exported network from a folder and from the registry. See processes.py for the arguments."""
import shutil
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from processes import FOLDER, Server, cleanup, free_addresses, infer, quorate, write_model

import numpy as np
import torch
import tritonclient.grpc as grpc
import tritonclient.http as http
from tritonclient.utils import InferenceServerException

sys.path.insert(0, str(Path(__file__).resolve().parents[4] / "torch/src/main/python"))
import quorate_torch

TORCH = ["--torch", sys.prefix]
WORDS = 20

torch.manual_seed(1)
network = torch.nn.Sequential(torch.nn.Embedding(WORDS, 4), torch.nn.Flatten(), torch.nn.Linear(8, 3)).eval()
package = FOLDER / "models/tagger.pt2"
quorate_torch.export_serving(
    network, package, example={"ids": torch.tensor([[1, 2], [3, 4]])}, independent_rows=True, max_rows=8)


def ask(protocol, address, model, word):
    """Returns the answer, or the refusal."""
    request = protocol.InferInput("ids", [1, 2], "INT64").set_data_from_numpy(np.array([[word, 1]]))
    with protocol.InferenceServerClient(address) as client:
        try:
            return client.infer(model, [request]).as_numpy("output")
        except InferenceServerException as refusal:
            return refusal


def is_eager(answer, word):
    with torch.no_grad():
        return np.allclose(answer, network(torch.tensor([[word, 1]])).numpy(), atol=1e-5)


def check(server, model):
    """Sends all words at once, with one beyond the table among them."""
    for protocol, name, invalid in (http, "http", "400"), (grpc, "grpc", "INVALID_ARGUMENT"):
        address = server.address(name)
        with ThreadPoolExecutor(8) as callers:
            answers = list(callers.map(lambda word: ask(protocol, address, model, word), [WORDS, *range(WORDS)]))
        assert invalid in answers[0].status(), answers[0]
        assert all(is_eager(answer, word) for word, answer in enumerate(answers[1:])), answers
        assert not is_eager(answers[1], 1), "control: another row's answer passes"


def copy(*targets):
    for target in targets:
        (FOLDER / target).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(package, FOLDER / target)


with cleanup():
    copy("models/single/3/model.pt2", "models/several/1/a.pt2", "models/several/1/b.pt2")
    # With --torch, the packages of a version go before its ONNX file.
    shutil.copy(write_model(1, 4), FOLDER / "models/several/1/model.onnx")
    shutil.copy(write_model(1, 4), FOLDER / "models")
    server = Server(FOLDER / "models", *TORCH)
    for model in "tagger", "single", "several":
        check(server, model)
    assert infer(http, http.InferenceServerClient(server.address("http")), 4) == 1
    server.process.terminate()
    assert server.code() == 143, server.log.read_text()
    print("a folder of packages answers as eager PyTorch does")

    address, = free_addresses(1)
    member = ["--node", "a", "--founders", f"a={address}", "--data", FOLDER / "a"]
    server = Server(*member)
    server.address("http")
    quorate("--node", address, "publish", "tagger", 1, FOLDER / "models/several/1", "--execute").succeed()
    quorate("--node", address, "publish", "tagger", 2, package, "--execute").succeed()
    refused = quorate("--node", address, "release", "tagger", 2, "--execute")
    assert refused.code() == 1 and "--torch FOLDER" in refused.log.read_text(), refused.log.read_text()
    server.process.terminate()
    server.code()
    server = Server(*member, *TORCH)
    server.address("http")
    for version in 1, 2:
        quorate("--node", address, "release", "tagger", version, "--at-once", "--execute").succeed()
        check(server, "tagger")
    print("the registry opens packages only with --torch")
