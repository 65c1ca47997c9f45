"""fastapi_benchmark.py SERVE_JAR FOLDER: measures quorate-serve beside fastapi_peer.py, under wrk, in turns."""
import json
import os
import random
import re
import socket
import statistics
import subprocess
import sys
import time
import urllib.request
from pathlib import Path

import numpy
import onnx
from onnx import TensorProto, helper, numpy_helper

TURN_SECONDS = 2
ROUNDS = 5

# The model, the shape of a request, the connections, and the seconds of warm-up before each measurement.
CASES = [("dense", [1, 16], 128, [12, 30]), ("ranker", [5, 128, 1], 16, [8])]


def write_model(folder, name, shape, widths, last, output):
    values = numpy.random.default_rng(1)
    nodes, weights, value = [], [], "x"
    for i, (inputs, outputs) in enumerate(zip(widths, widths[1:])):
        matrix = values.standard_normal((inputs, outputs)) * (2 / inputs) ** 0.5
        weights.append(numpy_helper.from_array(matrix.astype(numpy.float32), f"w{i}"))
        if len(shape) == 2:
            weights.append(numpy_helper.from_array(numpy.zeros(outputs, numpy.float32), f"b{i}"))
            nodes.append(helper.make_node("Gemm", [value, f"w{i}", f"b{i}"], [f"s{i}"]))
        else:
            nodes.append(helper.make_node("MatMul", [value, f"w{i}"], [f"s{i}"]))
        value = f"s{i}"
        if i < len(widths) - 2:
            nodes.append(helper.make_node("Relu", [value], [f"r{i}"]))
            value = f"r{i}"
    nodes.append(helper.make_node(last[0], [value], ["y"], **last[1]))
    x = helper.make_tensor_value_info("x", TensorProto.FLOAT, shape)
    y = helper.make_tensor_value_info("y", TensorProto.FLOAT, output)
    graph = helper.make_graph(nodes, name, [x], [y], weights)
    model = helper.make_model(graph, ir_version=8, opset_imports=[helper.make_opsetid("", 13)])
    onnx.save(model, folder / f"{name}.onnx")


def free_port():
    with socket.create_server(("127.0.0.1", 0)) as listener:
        return str(listener.getsockname()[1])


def first_value(url, body):
    client = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    for _ in range(600):
        try:
            return json.load(client.open(url, body.encode()))["outputs"][0]["data"][0]
        except OSError:
            time.sleep(0.3)
    sys.exit(f"{url} does not answer")


def wrk(url, script, connections, seconds):
    """Returns the requests a second and the p99."""
    command = ["wrk", "-t1", f"-c{connections}", f"-d{seconds}s", "--latency", "--timeout", "10s", "-s", script, url]
    report = subprocess.check_output(command, text=True)
    if "Non-2xx" in report:
        sys.exit(f"requests have failed: {report}")
    return float(re.search(r"Requests/sec:\s+(\S+)", report)[1]), re.search(r"99%\s+(\S+)", report)[1]


def measure(folder, urls, model, shape, connections, warm_ups):
    urls = {name: url.format(model) for name, url in urls.items()}
    data = [round(random.random(), 7) for _ in range(shape[0] * shape[1])]
    body = json.dumps({"inputs": [{"name": "x", "shape": shape, "datatype": "FP32", "data": data}]})
    answers = [first_value(url, body) for url in urls.values()]
    if max(answers) - min(answers) > 1e-4:
        sys.exit(f"the servers answer differently: {answers}")
    script = folder / "request.lua"
    script.write_text(f"wrk.method = 'POST'\nwrk.headers['Content-Type'] = 'application/json'\nwrk.body = '{body}'\n")
    loaded_seconds = 0
    for seconds in warm_ups:
        wrk(urls["quorate-serve"], script, connections, seconds)
        loaded_seconds += seconds
        results = {name: [] for name in urls}
        for _ in range(ROUNDS):
            for name, url in urls.items():
                time.sleep(0.3)  # The requests of the last turn end.
                results[name].append(wrk(url, script, connections, TURN_SECONDS))
        for name, turns in results.items():
            ratios = sorted(own[0] / other[0] for own, other in zip(results["quorate-serve"], turns))
            rate, p99 = sorted(turns)[len(turns) // 2]
            ratio = f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})"
            print(f"| {model} | {loaded_seconds} s | {name} | {rate:,.0f} | {p99} | {ratio} |", flush=True)
        loaded_seconds += ROUNDS * TURN_SECONDS


def main(jar, folder):
    folder.mkdir(parents=True, exist_ok=True)
    write_model(folder, "dense", ["n", 16], [16, 1024, 1024, 10], ("Softmax", {}), ["n", 10])
    mean = ("ReduceMean", {"axes": [1], "keepdims": 0})
    write_model(folder, "ranker", ["n", 128, 1], [1] + [512] * 7 + [1], mean, ["n", 1])
    own, peer = free_port(), free_port()
    urls = {
        "quorate-serve": f"http://127.0.0.1:{own}/v2/models/{{}}/infer",
        "FastAPI": f"http://127.0.0.1:{peer}/plain/{{}}",
        "FastAPI with batches": f"http://127.0.0.1:{peer}/batched/{{}}",
    }
    variables = dict(os.environ, ORT_DISABLE_TELEMETRY="1", MODELS=str(folder))
    image = dict(variables, MALLOC_MMAP_THRESHOLD_="131072", MALLOC_ARENA_MAX="2")
    java = ["java", "-Xms512m", "-Xmx512m", "-jar", jar, "--port", own, folder]
    uvicorn = [sys.executable, "-B", "-m", "uvicorn", "fastapi_peer:app", "--host", "127.0.0.1", "--port", peer,
               "--workers", str(len(os.sched_getaffinity(0))), "--no-access-log", "--log-level", "error",
               "--timeout-worker-healthcheck", "120"]
    servers = [subprocess.Popen(java, env=image, stdout=subprocess.DEVNULL)]
    try:
        servers.append(subprocess.Popen(uvicorn, env=variables, cwd=Path(__file__).parent))
        print("| model | warm-up | server | requests a second | p99 | ratio of Quorate to it |")
        for case in CASES:
            measure(folder, urls, *case)
    finally:
        for server in servers:
            server.terminate()
            server.wait()


if __name__ == "__main__":
    main(sys.argv[1], Path(sys.argv[2]).resolve())
