"""Starts the processes of ProcessesTest on the loopback address. Arguments: java, a class path, an empty folder,
and the number of rounds for a script that repeats its check."""
import contextlib
import json
import os
import re
import socket
import subprocess
import sys
import time
from http.client import HTTPConnection
from pathlib import Path

os.environ.update(GRPC_ENABLE_FORK_SUPPORT="0", no_grpc_proxy="127.0.0.1")

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper

JAVA, CLASS_PATH, FOLDER = sys.argv[1], sys.argv[2], Path(sys.argv[3])
SMALL_JVM = ["-Xmx192m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]
TIMEOUT_SECONDS = 300
TEMPORARY = FOLDER / "tmp"
TEMPORARY.mkdir()
started = []


def wait_until(condition, event):
    end = time.monotonic() + TIMEOUT_SECONDS
    while not (result := condition()):
        assert time.monotonic() < end, f"timed out: {event}"
        time.sleep(0.1)
    return result


class Program:
    """A JVM whose output goes to a file."""

    def __init__(self, main, arguments, flags=SMALL_JVM, variables=()):
        self.log = FOLDER / f"{len(started)}.log"
        self.arguments = [str(argument) for argument in arguments]
        with open(self.log, "w") as log:
            self.process = subprocess.Popen(
                [JAVA, *flags, f"-Djava.io.tmpdir={TEMPORARY}", "-cp", CLASS_PATH, main, *self.arguments],
                stdout=log, stderr=log, env=os.environ | dict(variables))
        started.append(self)

    def is_running(self):
        return self.process.poll() is None

    def code(self):
        return self.process.wait(TIMEOUT_SECONDS)

    def succeed(self):
        assert self.code() == 0, f"{self.arguments}: {self.log.read_text()}"


class Server(Program):
    def __init__(self, *arguments, **settings):
        super().__init__("io.quorate.serve.Main", [*arguments, "--port", 0, "--grpc", 0], **settings)

    def address(self, protocol):
        """Waits for the port of "http" or "grpc"."""
        def find():
            assert self.is_running(), f"{self.arguments} has ended"
            return re.search(r"gRPC on port (?P<grpc>\d+)\n.*listening on \S+:(?P<http>\d+)\n", self.log.read_text(), re.S)

        return "127.0.0.1:" + wait_until(find, "the server listens")[protocol]


def quorate(*arguments):
    return Program("io.quorate.cli.Main", arguments)


@contextlib.contextmanager
def cleanup():
    """Ends all processes, and shows their logs after a failure."""
    try:
        yield
    except BaseException:
        for program in started:
            if isinstance(program, Server) or program in started[-3:]:
                print("==", *program.arguments, "\n" + program.log.read_text()[-3000:])
        raise
    finally:
        for program in started:
            program.process.kill()
            program.process.wait()


def free_addresses(count):
    with contextlib.ExitStack() as sockets:
        bound = [sockets.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in range(count)]
        return [f"127.0.0.1:{each.getsockname()[1]}" for each in bound]


def certificate(name, alternative_name=None):
    """Issues NAME.crt and NAME.key from the authority ca.crt, and returns them as options."""
    def openssl(words):
        subprocess.run(["openssl", *words.split()], cwd=FOLDER, check=True, capture_output=True)

    key = "-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
    if not (FOLDER / "ca.crt").exists():
        openssl(f"req -x509 {key} -days 90 -subj /CN=ca -keyout ca.key -out ca.crt")
    openssl(f"req {key} -subj /CN={name} -addext subjectAltName={alternative_name or 'DNS:' + name}"
            f" -keyout {name}.key -out {name}.csr")
    openssl(f"x509 -req -in {name}.csr -CA ca.crt -CAkey ca.key -days 90 -copy_extensions copy -out {name}.crt")
    return ["--certificate", FOLDER / f"{name}.crt", "--key", FOLDER / f"{name}.key", "--authority", FOLDER / "ca.crt"]


def write_model(version, width):
    """A dense layer that multiplies its input by the version, so that an answer proves its origin."""
    ports = [[helper.make_tensor_value_info(name, TensorProto.FLOAT, [None, width])] for name in "xy"]
    weights = numpy_helper.from_array(np.eye(width, dtype=np.float32) * np.float32(version), "w")
    graph = helper.make_graph([helper.make_node("MatMul", ["x", "w"], ["y"])], "ranker", *ports, [weights])
    onnx.save(helper.make_model(graph, ir_version=8, opset_imports=[helper.make_opsetid("", 13)]), FOLDER / "ranker.onnx")
    return FOLDER / "ranker.onnx"


def write_graph(name, text):
    """Writes NAME.onnx from a graph in the text format of ONNX."""
    onnx.save(onnx.parser.parse_model(f'<ir_version: 8, opset_import: ["": 13]> {name} {text}'), FOLDER / f"{name}.onnx")


def post(address, model, integers, outputs=()):
    """Sends the input x, and returns the status with the first output's data or the error."""
    body = {"inputs": [{"name": "x", "datatype": "INT64", "shape": [len(integers)], "data": integers}],
            "outputs": [{"name": name} for name in outputs]}
    with contextlib.closing(HTTPConnection(address, timeout=TIMEOUT_SECONDS)) as connection:
        connection.request("POST", f"/v2/models/{model}/infer", json.dumps(body))
        response = connection.getresponse()
        answer = json.load(response)
    return response.status, answer["outputs"][0]["data"] if response.status == 200 else answer["error"]


def infer(protocol, client, width, user=1):
    """Calls the model with a client of that module of tritonclient, checks the answer, and returns its version."""
    x = np.full((1, width), user, dtype=np.float32)
    request = protocol.InferInput("x", [1, width], "FP32").set_data_from_numpy(x)
    result = client.infer("ranker", [request], headers={"quorate-user": f"user{user}"})
    response = result.get_response()
    version = int(response["model_version"] if isinstance(response, dict) else response.model_version)
    assert np.array_equal(result.as_numpy("y"), x * version), f"version {version} gave another answer"
    return version
