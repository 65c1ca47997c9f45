"""Writes the default exports of PyTorch, onnx and scikit-learn into a folder.

Prints one line for each input and output: model, kind, name, type, shape and values, separated by tabs. The outputs are
those of the framework itself. Texts are given as the hexadecimal digits of their UTF-8.
"""
import sys

import numpy as np
import onnx
import torch
from onnx import TensorProto, helper
from skl2onnx import to_onnx
from sklearn.ensemble import RandomForestClassifier
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.linear_model import LogisticRegression
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder

folder = sys.argv[1]
random = np.random.default_rng(1)
torch.manual_seed(1)


def show(model, kind, name, array):
    is_text = array.dtype.kind in "OU"
    values = [str(value).encode().hex() if is_text else str(value) for value in array.flat]
    datatype = "BYTES" if is_text else "INT64" if array.dtype.kind == "i" else "FP32"
    print(model, kind, name, datatype, " ".join(map(str, array.shape)), " ".join(values), sep="\t")


def classifier(name, model, x, y):
    model.fit(x, y)
    onnx.save(to_onnx(model, x[:1]), f"{folder}/{name}.onnx")
    show(name, "input", "X", x[:5])
    show(name, "output", "output_label", model.predict(x[:5]))
    show(name, "output", "output_probability", model.predict_proba(x[:5]))


x = random.normal(size=(120, 4)).astype(np.float32)
classifier("forest", RandomForestClassifier(10, random_state=1), x, np.arange(120) % 12 * 37 - 50)
classifier("labels", LogisticRegression(), x, np.array(["no", "\U0001F44D", "\uFF01", "Yes"])[x.argmax(1)])
reactions = np.array([["\U0001F44D"], ["ok"], ["\U0001F44E"]] * 10)
classifier("categories", make_pipeline(OneHotEncoder(), LogisticRegression()), reactions, np.arange(30) % 3)
words = make_pipeline(TfidfVectorizer(lowercase=False), LogisticRegression())
classifier("words", words, np.array(["good film", "bad film", "very good", "so bad"] * 2), np.arange(8) % 2)

network = torch.nn.Sequential(
    torch.nn.Conv2d(3, 16, 3), torch.nn.BatchNorm2d(16), torch.nn.ReLU(), torch.nn.Flatten(), torch.nn.Linear(576, 10)
).eval()
images = torch.randn(5, 3, 8, 8)
torch.onnx.export(network, (images[:1],), f"{folder}/network.onnx")
show("network", "input", "input", images.numpy())
show("network", "output", onnx.load(f"{folder}/network.onnx").graph.output[0].name, network(images).detach().numpy())

ports = [[helper.make_tensor_value_info(name, TensorProto.FLOAT, [None, 4])] for name in "xy"]
graph = helper.make_graph([helper.make_node("Tanh", ["x"], ["y"])], "graph", *ports)
onnx.save(helper.make_model(graph), f"{folder}/helper.onnx")
show("helper", "input", "x", x[:5])
show("helper", "output", "y", np.tanh(x[:5]))
