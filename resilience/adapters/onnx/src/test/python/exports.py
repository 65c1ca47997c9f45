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
from sklearn.ensemble import GradientBoostingClassifier, RandomForestClassifier, RandomForestRegressor
from sklearn.feature_extraction.text import TfidfVectorizer
from sklearn.impute import SimpleImputer
from sklearn.linear_model import LogisticRegression
from sklearn.neural_network import MLPClassifier
from sklearn.pipeline import make_pipeline
from sklearn.preprocessing import OneHotEncoder, StandardScaler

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
boosted = make_pipeline(SimpleImputer(), StandardScaler(), GradientBoostingClassifier(n_estimators=5, random_state=1))
classifier("boosted", boosted, x, np.arange(120) % 2)
classifier("perceptron", MLPClassifier(8, max_iter=5, random_state=1), x, np.arange(120) % 2)
named = LogisticRegression().fit(x, np.array(["no", "other", "unsure", "Yes"])[x.argmax(1)])
onnx.save(to_onnx(named, x[:1], options={"zipmap": False}), f"{folder}/matrix.onnx")
regressor = RandomForestRegressor(5, random_state=1).fit(x, x.sum(1))
onnx.save(to_onnx(regressor, x[:1]), f"{folder}/regressor.onnx")
show("regressor", "input", "X", x[:5])
show("regressor", "output", "variable", regressor.predict(x[:5]).reshape(-1, 1))

network = torch.nn.Sequential(
    torch.nn.Conv2d(3, 16, 3), torch.nn.BatchNorm2d(16), torch.nn.ReLU(), torch.nn.Flatten(), torch.nn.Linear(576, 10)
).eval()
images = torch.randn(5, 3, 8, 8)
torch.onnx.export(network, (images[:1],), f"{folder}/network.onnx")
show("network", "input", "input", images.numpy())
show("network", "output", onnx.load(f"{folder}/network.onnx").graph.output[0].name, network(images).detach().numpy())


class Images(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.filters, self.dense, self.norm = torch.nn.Conv2d(3, 4, 3), torch.nn.Linear(36, 5), torch.nn.LayerNorm(5)

    def forward(self, x):
        x = torch.nn.functional.max_pool2d(self.filters(x).relu(), 2)
        return self.norm(self.dense(x.view(x.size(0), -1) + x.view(-1, 36))).softmax(-1)


class Tokens(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.table, self.dense = torch.nn.Embedding(9, 8), torch.nn.Linear(16, 1)

    def forward(self, x):
        vectors = self.table(x)
        return self.dense(torch.cat([vectors.mean(1), vectors[:, 0]], 1)).squeeze(-1)


class Sequence(torch.nn.Module):
    def __init__(self):
        super().__init__()
        self.table, self.memory = torch.nn.Embedding(9, 8), torch.nn.LSTM(8, 4, batch_first=True)

    def forward(self, x):
        return self.memory(self.table(x))[0][:, -1]


def export(name, module, rows, **options):
    path = f"{folder}/{name}.onnx"
    torch.onnx.export(module.eval(), (rows[:2],), path, input_names=["x"], output_names=["y"], **options)
    show(name, "input", "x", rows.numpy())
    show(name, "output", "y", module(rows).detach().numpy())


tokens = torch.randint(9, (5, 6))
dynamic = {"dynamic_shapes": ({0: torch.export.Dim("n")},)}
traced = {"dynamo": False, "opset_version": 13, "dynamic_axes": {"x": {0: "n"}, "y": {0: "n"}}}
export("images", Images(), images, **dynamic)
export("images_traced", Images(), images, **traced)
export("images_fixed", Images(), images, dynamo=False)
export("tokens", Tokens(), tokens, **dynamic)
export("tokens_traced", Tokens(), tokens, **traced)
export("sequence_traced", Sequence(), tokens, **traced)

ports = [[helper.make_tensor_value_info(name, TensorProto.FLOAT, [None, 4])] for name in "xy"]
graph = helper.make_graph([helper.make_node("Tanh", ["x"], ["y"])], "graph", *ports)
onnx.save(helper.make_model(graph), f"{folder}/helper.onnx")
show("helper", "input", "x", x[:5])
show("helper", "output", "y", np.tanh(x[:5]))
