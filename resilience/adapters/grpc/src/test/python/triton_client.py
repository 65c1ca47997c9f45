"""Calls the server of TritonClientTest with NVIDIA's client. Argument: host:port."""
import sys

import grpc
import numpy as np
import tritonclient.grpc as triton
from tritonclient.grpc import service_pb2, service_pb2_grpc
from tritonclient.utils import triton_to_np_dtype

FIELDS = {
    "BOOL": "bool", "INT8": "int", "INT16": "int", "INT32": "int", "INT64": "int64", "UINT8": "uint", "UINT16": "uint",
    "UINT32": "uint", "UINT64": "uint64", "FP32": "fp32", "FP64": "fp64", "BYTES": "bytes",
}
DIRECT = [("grpc.enable_http_proxy", 0)]

client = triton.InferenceServerClient(sys.argv[1], channel_args=DIRECT)
stub = service_pb2_grpc.GRPCInferenceServiceStub(grpc.insecure_channel(sys.argv[1], DIRECT))
assert client.get_model_metadata("echo", as_json=True)["inputs"] == [{"name": "x", "datatype": "BYTES", "shape": ["-1"]}]
config = client.get_model_config("echo", as_json=True)["config"]
assert config["input"] == config["output"] == [{"name": "x", "data_type": "TYPE_STRING", "dims": ["-1"]}], config
assert client.is_server_live() and client.is_server_ready() and client.get_server_metadata().name == "quorate"
assert client.is_model_ready("echo") and not client.is_model_ready("missing")


def sample(kind):
    if kind == "BYTES":
        return np.array([b"", b"\xff\x00", "größe".encode()], dtype=object)
    if kind == "BOOL":
        return np.array([True, False, True])
    dtype = np.float32 if kind == "BF16" else triton_to_np_dtype(kind)
    if "INT" in kind:
        return np.array([1, np.iinfo(dtype).min, np.iinfo(dtype).max], dtype=dtype)
    return np.array([1.5, -256, np.inf], dtype=dtype)


calls = 0
for kind in [*FIELDS, "FP16", "BF16"]:
    x = triton.InferInput("x", [3], kind).set_data_from_numpy(sample(kind))
    result = client.infer("echo", [x], outputs=[triton.InferRequestedOutput("x")], timeout=60_000_000, client_timeout=60)
    assert np.array_equal(result.as_numpy("x"), sample(kind)), kind
    calls += 1

for kind, field in FIELDS.items():
    request = service_pb2.ModelInferRequest(model_name="echo")
    x = request.inputs.add(name="x", datatype=kind, shape=[3], contents={f"{field}_contents": sample(kind).tolist()})
    assert stub.ModelInfer(request).outputs[0].contents == x.contents, kind
    calls += 1

large = np.arange(100_000, dtype=np.float32)
x = triton.InferInput("x", [large.size], "FP32").set_data_from_numpy(large)
assert np.array_equal(client.infer("echo", [x], model_version="1", compression_algorithm="gzip").as_numpy("x"), large)
print(calls, "answers are right")
