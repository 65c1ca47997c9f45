"""Calls models whose answers depend on the server's batching and limits. See processes.py for the arguments."""
from concurrent.futures import ThreadPoolExecutor

from processes import FOLDER, Server, cleanup, post, write_graph

RELATIVE = "(int64[n] x) => (int64[n] y) { most = ReduceMax(x) y = Sub(x, most) }"

with ThreadPoolExecutor(32) as clients, cleanup():
    write_graph("whole", RELATIVE)
    write_graph("batched", RELATIVE)
    write_graph("declared", RELATIVE)
    write_graph("encoder", """(int64[n] x) => (int64[n] small, int64[m] large) <int64[1] copies = {4000000}>
                              { small = Neg(x) large = Tile(x, copies) }""")
    server = Server(FOLDER, "--batch-size", "whole=1", "--batch-size", 4096, "--independent-rows", "declared")
    address = server.address("http")

    assert post(address, "encoder", [3], ["small"]) == (200, [-3])
    assert "an eighth of the heap" in post(address, "encoder", [3])[1]

    series = 1024 * [0] + 70000 * [1]
    assert post(address, "whole", series)[1][0] == -1
    assert post(address, "batched", series)[1][0] == -1
    assert post(address, "declared", series)[1][0] == 0, "the control must be split"

    assert all(answer == (200, [0]) for answer in clients.map(lambda i: post(address, "batched", [i]), range(64)))
    assert any("batched.onnx" in line and "operator ReduceMax" in line for line in server.log.read_text().splitlines())
    print("each request got its own answer")
