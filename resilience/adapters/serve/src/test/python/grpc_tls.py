"""Calls a server over gRPC with TLS. See processes.py for the arguments."""
from processes import FOLDER, TEMPORARY, Server, certificate, cleanup, infer, write_model

import tritonclient.grpc as grpc
from tritonclient.utils import InferenceServerException

with cleanup():
    certificate("web", "IP:127.0.0.1")
    server = Server(write_model(1, 4), "--https-certificate", FOLDER / "web.crt", "--https-key", FOLDER / "web.key")
    address = server.address("grpc")
    for uses_tls in False, True:
        try:
            infer(grpc, grpc.InferenceServerClient(address, ssl=uses_tls), 4)
            raise AssertionError("a client without the authority was answered")
        except InferenceServerException as refusal:
            assert "UNAVAILABLE" in refusal.status(), refusal
    assert infer(grpc, grpc.InferenceServerClient(address, ssl=True, root_certificates=FOLDER / "ca.crt"), 4) == 1
assert not list(TEMPORARY.iterdir()), "the killed server has left files"
print("only the trusting client is answered")
