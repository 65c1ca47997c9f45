"""Releases 50 versions of 21 MB on a server with the settings of the manual. See processes.py for the arguments."""
import re
from http.client import HTTPConnection
from pathlib import Path

from processes import FOLDER, Server, cleanup, free_addresses, infer, quorate, wait_until, write_model

import tritonclient.http as http

WIDTH, RELEASES, MAX_RATIO = 2300, 50, 1.3


def release(model, version):
    quorate("publish", model, version, write_model(version, WIDTH), "--execute", "--node", address).succeed()
    quorate("release", model, version, "--at-once", "--execute", "--node", address).succeed()


def loaded_models():
    connection = HTTPConnection(server.address("http"))
    connection.request("GET", "/metrics")
    page = connection.getresponse().read().decode()
    connection.close()
    return int(re.search(r"^resilience_serving_models\S* (\d+)", page, re.M)[1])


def resident_megabytes():
    return int(re.search(r"VmRSS:\s*(\d+)", Path(f"/proc/{server.process.pid}/status").read_text())[1]) * 1024 / 1e6


with cleanup():
    page = Path("../../../examples/manual/integrations/onnx-server.md").read_text()
    variables = [pair.split("=") for pair in re.search(r"^export (MALLOC_.*)", page, re.M)[1].split()]
    flags = re.search(r"^java (-Xms.*?) -jar", page, re.M)[1].split()
    [address] = free_addresses(1)
    server = Server("--node", "a", "--founders", f"a={address}", "--data", FOLDER / "a", flags=flags, variables=variables)
    with http.InferenceServerClient(server.address("http")) as client:
        wait_until(client.is_server_ready, "the server is ready")
    resident = {}
    for version in range(1, RELEASES + 1):
        release("ranker", version)
        with http.InferenceServerClient(server.address("http")) as client:
            wait_until(lambda: all(infer(http, client, WIDTH) == version for _ in range(20)), f"version {version} serves")
        if version in (2, RELEASES):
            wait_until(lambda: loaded_models() <= 3, "only the main version, the previous one and the fallback are loaded")
            resident[version] = resident_megabytes()
    ratio = resident[RELEASES] / resident[2]
    print(f"{resident[2]:.0f} MB after 2 releases, {resident[RELEASES]:.0f} MB after {RELEASES}: ratio {ratio:.2f}")
    assert ratio <= MAX_RATIO

    # The control: versions that stay loaded exceed the bound.
    for other in range(8):
        release(f"other{other}", 1)
    assert resident_megabytes() > MAX_RATIO * resident[2], "the measurement does not see loaded models"
    print("memory is stable")
