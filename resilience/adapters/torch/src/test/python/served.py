"""Exports small networks, each with requests and eager PyTorch's answers: served.py FOLDER NAME..."""

import sys
from pathlib import Path

import torch
from quorate_torch import Length, export_serving
from torch import Tensor, nn

DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
REQUESTS = 40


class Ranker(nn.Module):
    """Each column of `ids` is an index of another kind."""

    def __init__(self) -> None:
        super().__init__()
        self.table = nn.Embedding(100, 4)
        self.bag = nn.EmbeddingBag(50, 4)
        self.rows = nn.Parameter(torch.randn(20, 4))
        self.dropout = nn.Dropout(0.5)
        self.top = nn.Linear(20, 3)

    def forward(self, dense: Tensor, ids: Tensor) -> dict[str, Tensor]:
        # This index has the rows in an order that the export does not guess.
        crossed = self.table(ids[:, 5:7].T.flatten()).view(2, -1, 4).sum(0)
        parts = [self.table(ids[:, 0]), self.bag(ids[:, 1:3]), self.rows[ids[:, 3]], crossed]
        parts += [dense.gather(1, ids[:, 4:5]), dense[:, :2], 7 % ids[:, 7:8]]
        scores = self.top(self.dropout(torch.cat(parts, 1)))
        return {"scores": scores, "positive": dense > 0}


class Centring(nn.Module):
    """Convolutions whose answers depend on all rows."""

    def __init__(self) -> None:
        super().__init__()
        self.layers = nn.Sequential(nn.Conv2d(3, 4, 3), nn.BatchNorm2d(4), nn.ReLU(), nn.Flatten(), nn.Linear(64, 3))

    def forward(self, image: Tensor) -> dict[str, Tensor]:
        scores = self.layers(image.permute(0, 3, 1, 2) / 64 - 2)
        return {"scores": scores - 0.5 * scores.mean(0)}


def ranker(path: Path) -> tuple[nn.Module, list[dict[str, Tensor]]]:
    def request(rows: int) -> dict[str, Tensor]:
        return {"dense": torch.randn(rows, 5), "ids": torch.randint(1, 5, (rows, 8))}

    network = Ranker().to(DEVICE)
    export_serving(network, path, example=request(1), independent_rows=True, max_rows=32)
    return network, [request(1) for _ in range(REQUESTS)] + [request(3), request(75)]


def encoder(path: Path) -> tuple[nn.Module, list[dict[str, Tensor]]]:
    from transformers import BertConfig, BertModel

    def request(length: int) -> dict[str, Tensor]:
        return {"input_ids": torch.randint(1, 99, (1, length)), "attention_mask": torch.ones(1, length).long()}

    sizes = {"hidden_size": 16, "intermediate_size": 32, "num_hidden_layers": 1, "num_attention_heads": 2}
    network = BertModel(BertConfig(vocab_size=99, initializer_range=0.3, **sizes)).to(DEVICE)
    length = Length(inputs=["input_ids", "attention_mask"], maximum=40, zero_padding=True)
    export_serving(network, path, example=request(12), independent_rows=True, max_rows=32, length=length)
    return network, [request(1 + i) for i in range(REQUESTS)]


def convolutions(path: Path) -> tuple[nn.Module, list[dict[str, Tensor]]]:
    def request(rows: int) -> dict[str, Tensor]:
        return {"image": torch.randint(0, 256, (rows, 6, 6, 3), dtype=torch.uint8)}

    network = Centring().to(DEVICE)
    export_serving(network, path, example=request(2), independent_rows=False, max_rows=8)
    return network, [request(1 + i % 8) for i in range(REQUESTS)]


def line(tensors: dict[str, Tensor]) -> str:
    def numbers(values: list[float]) -> str:
        return " ".join(map(str, values))

    return ";".join(
        f"{name},{numbers(list(each.shape))},{numbers(each.double().flatten().tolist())}"
        for name, each in tensors.items()
    )


def main(folder: Path, names: list[str]) -> None:
    for name in names:
        torch.manual_seed(1)
        network, requests = {each.__name__: each for each in (ranker, encoder, convolutions)}[name](
            folder / f"{name}.pt2"
        )
        assert network.training, "the export must restore the mode"
        with torch.no_grad():
            answers = [network.eval()(**{k: v.to(DEVICE) for k, v in each.items()}) for each in requests]
        lines = [f"{line(request)}|{line(answer)}" for request, answer in zip(requests, answers, strict=True)]
        (folder / f"{name}.txt").write_text("\n".join(lines))


if __name__ == "__main__":
    main(Path(sys.argv[1]), sys.argv[2:])
