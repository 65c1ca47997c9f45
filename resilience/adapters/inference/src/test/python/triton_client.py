"""Calls the server of TritonClientTest with NVIDIA's client. Argument: host:port."""
import sys

import numpy as np
import tritonclient.http as http
from tritonclient.utils import InferenceServerException, triton_to_np_dtype

client = http.InferenceServerClient(sys.argv[1])
assert client.is_server_live() and client.is_server_ready()
assert "binary_tensor_data" in client.get_server_metadata()["extensions"]
assert client.get_model_metadata("FP16")["inputs"] == [{"name": "x", "datatype": "FP16", "shape": [-1, 3]}]
config = client.get_model_config("BYTES")
assert config["max_batch_size"] == 0 and config["output"] == [{"name": "y", "data_type": "TYPE_STRING", "dims": [-1, 3]}]
assert client.is_model_ready("FP16") and not client.is_model_ready("missing")


def sample(kind):
    if kind == "BYTES":
        return np.array([[b"", b"a", "größe".encode()], [b'"', b"\\", b"\n"]], dtype=object)
    if kind == "BOOL":
        return np.array([[True, False, True], [False, False, True]])
    if kind == "BF16":
        return np.array([[0, 1.5, -2], [256, 0.125, -65536]], dtype=np.float32)
    dtype = triton_to_np_dtype(kind)
    if kind.startswith("FP"):
        limits = np.finfo(dtype)
        return np.array([[0.1, limits.max, limits.min], [limits.smallest_subnormal, np.inf, -1]], dtype=dtype)
    return np.array([[0, 1, 2], [100, np.iinfo(dtype).min, np.iinfo(dtype).max]], dtype=dtype)


def infer(model, kind, values, binary, **more):
    x = http.InferInput("x", list(values.shape), kind)
    if binary:
        return client.infer(model, [x.set_data_from_numpy(values)], **more).as_numpy("y")
    wanted = [http.InferRequestedOutput("y", binary_data=False)]
    x.set_data_from_numpy(values, binary_data=False)
    return client.infer(model, [x], outputs=wanted, **more).as_numpy("y")


calls = 0
for kind in "BOOL INT8 INT16 INT32 INT64 UINT8 UINT16 UINT32 UINT64 FP16 BF16 FP32 FP64 BYTES".split():
    # The client has no JSON form of BF16.
    for binary in [True] if kind == "BF16" else [True, False]:
        values = sample(kind)
        answers = [infer("echo", kind, values, binary)]
        if kind in ("UINT16", "UINT32", "UINT64"):
            answers.append(infer(kind, "INT64", values.astype(np.int64), binary))
        else:
            answers.append(infer(kind, kind, values, binary))
        for answer in answers:
            if kind == "BYTES" and not binary:
                answer = np.vectorize(str.encode, otypes=[object])(answer)
            assert answer.dtype == values.dtype and np.array_equal(answer, values), (kind, binary, answer)
            calls += 1

large = np.arange(192, dtype=np.float32).reshape(64, 3)
for algorithm in "gzip", "deflate":
    answer = infer("FP32", "FP32", large, True, model_version="1", request_id="r1", timeout=30_000_000,
                   request_compression_algorithm=algorithm, response_compression_algorithm=algorithm)
    assert np.array_equal(answer, large)
raw = np.array([[b"\xff\x00", b"", b"\x80"]], dtype=object)
assert np.array_equal(infer("echo", "BYTES", raw, True), raw)
try:
    infer("FP32", "FP32", np.zeros((1, 4), dtype=np.float32), True)
    raise AssertionError("a wrong shape was accepted")
except InferenceServerException as refusal:
    assert refusal.status() == "400" and "input x" in refusal.message(), refusal
print(calls, "answers are right")
