"""The measured networks, with seeded weights and inputs. Without a GPU they are tiny, for a rehearsal."""

from collections.abc import Callable
from typing import NamedTuple

import torch
import torch.nn.functional as F
from torch import Tensor, nn

HAS_GPU = torch.cuda.is_available()
DEVICE = "cuda" if HAS_GPU else "cpu"
VOCABULARY = 50_304 if HAS_GPU else 1_024


class Trained(NamedTuple):
    network: nn.Module
    objective: Callable[..., tuple[Tensor, int]]
    batch: dict[str, Tensor]


class Served(NamedTuple):
    network: nn.Module
    inputs: Callable[[int], dict[str, Tensor]]


class DecoderLayer(nn.Module):
    def __init__(self, width: int) -> None:
        super().__init__()
        self.project = nn.Sequential(nn.LayerNorm(width), nn.Linear(width, 3 * width))
        self.merge = nn.Linear(width, width)
        self.feed = nn.Sequential(
            nn.LayerNorm(width), nn.Linear(width, 4 * width), nn.GELU("tanh"), nn.Linear(4 * width, width)
        )

    def forward(self, hidden: Tensor) -> Tensor:
        heads = [each.unflatten(2, (-1, 64)).transpose(1, 2) for each in self.project(hidden).chunk(3, 2)]
        hidden = hidden + self.merge(F.scaled_dot_product_attention(*heads, is_causal=True).transpose(1, 2).flatten(2))
        return hidden + self.feed(hidden)


class Decoder(nn.Module):
    """Has the shape of GPT-2, with 124 million parameters."""

    def __init__(self, layers: int, width: int, length: int) -> None:
        super().__init__()
        self.tokens = nn.Embedding(VOCABULARY, width)
        nn.init.normal_(self.tokens.weight, std=0.02)
        self.places = nn.Parameter(0.02 * torch.randn(length, width))
        self.layers = nn.Sequential(*(DecoderLayer(width) for _ in range(layers)), nn.LayerNorm(width))

    def forward(self, tokens: Tensor) -> Tensor:
        return F.linear(self.layers(self.tokens(tokens) + self.places), self.tokens.weight)


class ResNet(nn.Module):
    """ResNet-50 on pixels with their channels last."""

    def __init__(self, classes: int) -> None:
        super().__init__()
        if HAS_GPU:
            import torchvision

            self.body = torchvision.models.resnet50(num_classes=classes)
        else:
            self.body = nn.Sequential(nn.Conv2d(3, 4, 8, 56), nn.BatchNorm2d(4), nn.Flatten(), nn.Linear(64, classes))

    def forward(self, pixels: Tensor) -> Tensor:
        return self.body(pixels.permute(0, 3, 1, 2).to(next(self.parameters()).dtype) / 64 - 2).float()


class Ranker(nn.Module):
    """Has 26 embedding tables and 13 dense features, as click models for Criteo's data have."""

    IDS = 50_000 if HAS_GPU else 1_000

    def __init__(self, width: int) -> None:
        super().__init__()
        self.tables = nn.ModuleList(nn.Embedding(self.IDS, width) for _ in range(26))
        self.bottom = perceptron(13, 4 * width, width)
        self.top = perceptron(27 * width, 16 * width, 8 * width, 4 * width, 4)

    def forward(self, dense: Tensor, ids: Tensor) -> Tensor:
        features = [table(column) for table, column in zip(self.tables, ids.unbind(1), strict=True)]
        return self.top(torch.cat([*features, self.bottom(dense.to(features[0].dtype))], 1)).float()


class Encoder(nn.Module):
    """BERT-base with 16 classes."""

    def __init__(self) -> None:
        from transformers import BertConfig, BertForSequenceClassification

        super().__init__()
        tiny = {"hidden_size": 16, "intermediate_size": 16, "num_hidden_layers": 1, "num_attention_heads": 2}
        sizes = {} if HAS_GPU else tiny
        self.bert = BertForSequenceClassification(BertConfig(num_labels=16, initializer_range=0.04, **sizes))

    def forward(self, input_ids: Tensor, attention_mask: Tensor) -> Tensor:
        return self.bert(input_ids=input_ids, attention_mask=attention_mask).logits.float()


def perceptron(*widths: int) -> nn.Module:
    layers = [layer for pair in zip(widths, widths[1:], strict=False) for layer in (nn.Linear(*pair), nn.ReLU())]
    return nn.Sequential(*layers[:-1])


def pixels(rows: int) -> Tensor:
    return (255 * torch.rand(rows, 224, 224, 3) * torch.rand(rows, 1, 1, 3)).to(torch.uint8)


def cross_entropy(network: nn.Module, inputs: Tensor, labels: Tensor) -> tuple[Tensor, int]:
    with torch.autocast(DEVICE, torch.bfloat16, enabled=HAS_GPU):
        return F.cross_entropy(network(inputs).flatten(0, -2), labels.flatten(), reduction="sum"), labels.numel()


def trained(name: str) -> Trained:
    torch.manual_seed(1)
    if name == "transformer":
        rows, length = (16, 1_024) if HAS_GPU else (4, 16)
        network: nn.Module = Decoder(12, 768, length) if HAS_GPU else Decoder(1, 64, length)
        inputs, labels = torch.randint(0, VOCABULARY, (2, rows, length))
    else:
        rows = 256 if HAS_GPU else 4
        network, inputs, labels = ResNet(1_000), pixels(rows), torch.randint(0, 1_000, (rows,))
    return Trained(network.to(DEVICE), cross_entropy, {"inputs": inputs, "labels": labels})


def served(name: str) -> Served:
    def features(rows: int) -> dict[str, Tensor]:
        return {"dense": torch.randint(-999, 999, (rows, 13)) / 512, "ids": torch.randint(0, Ranker.IDS, (rows, 26))}

    def sentences(rows: int) -> dict[str, Tensor]:
        mask = (torch.arange(128) < torch.randint(96, 129, (rows, 1))).long()
        return {"input_ids": mask * torch.randint(1_000, 30_000, (rows, 128)), "attention_mask": mask}

    torch.manual_seed(1)
    if name == "ranker":
        case = Served(Ranker(64 if HAS_GPU else 2), features)
    elif name == "encoder":
        case = Served(Encoder(), sentences)
    else:
        case = Served(ResNet(16).to(memory_format=torch.channels_last), lambda rows: {"pixels": pixels(rows)})
    case.network.eval().to(DEVICE, torch.bfloat16 if HAS_GPU else torch.float32)
    return case
