"""Exports small networks for training, and trains them in eager PyTorch.

trained.py export FOLDER NAME...     writes FOLDER/NAME, and the batches as FOLDER/NAME.txt
trained.py parquet FOLDER NAME       writes the examples as FOLDER/examples.parquet
trained.py eager FOLDER NAME SEED... takes a step for each seed, and prints its loss. Then prints the
                                     largest difference from FOLDER/NAME.safetensors
"""

import sys
from collections.abc import Callable
from pathlib import Path
from typing import NamedTuple

import safetensors.torch
import torch
import torch.nn.functional as F
from quorate_torch import Serving, export_training
from torch import Tensor, nn

DEVICE = "cuda" if torch.cuda.is_available() else "cpu"
ROWS = [6, 6, 6, 1, 6, 4, 6, 6]
WORDS = 31


class Case(NamedTuple):
    network: nn.Module
    objective: Callable[..., tuple[Tensor, Tensor | int]]
    batch: Callable[[int], dict[str, Tensor]]
    optimizer: torch.optim.Optimizer
    max_norm: float = float("inf")


class Transformer(nn.Module):
    """Has dropout, tied weights, a frozen tensor and an unused layer."""

    def __init__(self) -> None:
        super().__init__()
        self.words = nn.Embedding(WORDS, 16)
        self.places = nn.Parameter(torch.randn(8, 16), requires_grad=False)
        self.layer = nn.TransformerEncoderLayer(16, 2, 32, dropout=0, batch_first=True)
        self.dropout = nn.Dropout(0.2)
        self.head = nn.Linear(16, WORDS)
        self.head.weight = self.words.weight
        self.unused = nn.Linear(3, 3)

    def forward(self, tokens: Tensor) -> Tensor:
        return self.head(self.layer(self.dropout(self.words(tokens) + self.places)))


def next_word(network: nn.Module, tokens: Tensor, labels: Tensor) -> tuple[Tensor, Tensor]:
    result = network(tokens)
    scores = getattr(result, "logits", result)
    return F.cross_entropy(scores.flatten(0, 1), labels.flatten(), reduction="sum"), (labels >= 0).sum()


def text(rows: int) -> dict[str, Tensor]:
    tokens = torch.randint(0, WORDS, (rows, 8))
    return {"tokens": tokens, "labels": ((tokens * 3 + 1) % WORDS).masked_fill(tokens == 0, -100)}


def transformer() -> Case:
    network = Transformer().to(DEVICE)
    matrices = [each for each in network.parameters() if each.dim() > 1]
    others = [each for each in network.parameters() if each.dim() <= 1]
    groups = [{"params": matrices}, {"params": others, "weight_decay": 0}]
    return Case(network, next_word, text, torch.optim.AdamW(groups, 0.01, eps=1e-4, weight_decay=0.1), 1)


def convolutions() -> Case:
    def classify(network: nn.Module, pixels: Tensor, labels: Tensor) -> tuple[Tensor, int]:
        scores = network(pixels.permute(0, 3, 1, 2) / 64 - 2)
        return F.cross_entropy(scores, labels, reduction="sum"), labels.shape[0]

    def pictures(rows: int) -> dict[str, Tensor]:
        pixels = torch.randint(0, 256, (rows, 6, 6, 3), dtype=torch.uint8)
        return {"pixels": pixels, "labels": torch.randint(0, 4, (rows,))}

    layers = [nn.Conv2d(3, 5, 3), nn.BatchNorm2d(5), nn.ReLU(), nn.MaxPool2d(2), nn.Flatten(), nn.Linear(20, 4)]
    network = nn.Sequential(*layers).to(DEVICE)
    return Case(network, classify, pictures, torch.optim.SGD(network.parameters(), 0.05, momentum=0.9))


def gpt2() -> Case:
    from transformers import GPT2Config, GPT2LMHeadModel

    def in_bfloat16(network: nn.Module, tokens: Tensor, labels: Tensor) -> tuple[Tensor, Tensor]:
        with torch.autocast(DEVICE, torch.bfloat16):
            return next_word(network, tokens, labels)

    sizes = {"n_layer": 1, "n_embd": 16, "n_head": 2, "n_positions": 8, "vocab_size": WORDS}
    settings = GPT2Config(use_cache=False, resid_pdrop=0, embd_pdrop=0, attn_pdrop=0, **sizes)
    network = GPT2LMHeadModel(settings).to(DEVICE)
    return Case(network, in_bfloat16, text, torch.optim.Adam(network.parameters(), 0.02, eps=1e-4))


def create(name: str) -> tuple[Case, list[dict[str, Tensor]]]:
    torch.manual_seed(1)
    case = {each.__name__: each for each in (transformer, convolutions, gpt2)}[name]()
    return case, [case.batch(rows) for rows in ROWS]


def export(folder: Path, name: str) -> None:
    case, batches = create(name)
    serving = (
        Serving(example={"tokens": batches[0]["tokens"]}, independent_rows=True) if name == "transformer" else None
    )
    exact = name != "gpt2"
    export_training(
        case.network, folder / name, objective=case.objective, example=batches[0], exact=exact, serving=serving
    )
    lines = [
        "|".join(
            ";".join(" ".join(map(str, each[row].flatten().tolist())) for each in batch.values()) for row in range(rows)
        )
        for rows, batch in zip(ROWS, batches, strict=True)
    ]
    (folder / f"{name}.txt").write_text("\n".join(lines))


def parquet(folder: Path, name: str) -> None:
    import pyarrow.parquet

    batches = create(name)[1]
    columns = {key: torch.cat([batch[key] for batch in batches]) for key in batches[0]}
    lists = {key: (each.flatten(1) if each.dim() > 1 else each).tolist() for key, each in columns.items()}
    pyarrow.parquet.write_table(pyarrow.table(lists), folder / "examples.parquet")


def difference(first: nn.Module, second: nn.Module) -> float:
    pairs = zip(first.state_dict().values(), second.state_dict().values(), strict=True)
    return max(float((ours - theirs).abs().max()) for ours, theirs in pairs if ours.is_floating_point())


def eager(folder: Path, name: str, seeds: list[int]) -> None:
    case, batches = create(name)
    for seed, batch in zip(seeds, batches, strict=True):
        torch.manual_seed(seed)
        loss, weight = case.objective(case.network, *(each.to(DEVICE) for each in batch.values()))
        case.optimizer.zero_grad()
        (loss / weight).backward()
        nn.utils.clip_grad_norm_(case.network.parameters(), case.max_norm)
        case.optimizer.step()
        print("loss", float(loss.detach() / weight))
    loaded = create(name)[0].network
    print("untrained", difference(case.network, loaded))
    safetensors.torch.load_model(loaded, folder / f"{name}.safetensors", strict=True)
    print("difference", difference(case.network, loaded))
    if name == "transformer":
        print("scores", *loaded.eval()(batches[0]["tokens"][:1].to(DEVICE)).flatten().tolist())


if __name__ == "__main__":
    if sys.argv[1] == "export":
        for each in sys.argv[3:]:
            export(Path(sys.argv[2]), each)
    elif sys.argv[1] == "parquet":
        parquet(Path(sys.argv[2]), sys.argv[3])
    else:
        eager(Path(sys.argv[2]), sys.argv[3], list(map(int, sys.argv[4:])))
