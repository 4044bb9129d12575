"""The texts of the search benchmarks and their embeddings, which are cached in a folder."""

import gzip
import json
import os
import random
import re
import subprocess
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"  # sentence-transformers/all-MiniLM-L6-v2 as ONNX
DATA = Path(os.environ.get("REJOIN_DATA", Path(__file__).parents[3] / "shared/data"))
CACHE = Path(os.environ.get("XDG_CACHE_HOME", Path.home() / ".cache")) / "rejoin-bench"


def locomo() -> list[dict[str, Any]]:
    with gzip.open(DATA / "long-term-memory/locomo10.json.gz") as file:
        return list(json.load(file))


def turns_of(sample: dict[str, Any]) -> list[dict[str, str]]:
    sessions = [part for part in sample["conversation"].values() if isinstance(part, list)]
    return [turn for session in sessions for turn in session]


def _sentences(text: str) -> list[str]:
    parts = (part.strip() for part in re.split(r"(?<=[.!?])\s+|\n+", text))
    return [part for part in parts if 10 < len(part) < 120]


def _recorded() -> Iterator[str]:
    with gzip.open(DATA / "agent-trajectories/tau-airline-gpt4o.jsonl.gz") as file:
        for turn in (turn for line in file for turn in json.loads(line)["turns"]):
            if turn["role"] != "tool":
                yield from _sentences(turn.get("content") or "")
    for sample in locomo():
        for turn in turns_of(sample):
            yield from _sentences(turn["text"])


def _packages() -> Iterator[str]:
    """The summaries of Debian's packages, and then the sentences of their descriptions."""
    lists = CACHE / "lists"
    if not list(lists.glob("*Translation-en*")):
        (lists / "partial").mkdir(parents=True, exist_ok=True)
        options = [f"Dir::State::Lists={lists}", "Acquire::Languages=en", "Dir::Cache::pkgcache="]
        subprocess.run(["apt-get", "-qq", "update", *(f"-o{one}" for one in options)], check=True)
    command = ["/usr/lib/apt/apt-helper", "cat-file", *sorted(lists.glob("*Translation-en*"))]
    text = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    descriptions = re.findall(r"^Description-en: (.*)\n((?: .*\n)*)", text, re.MULTILINE)
    yield from (summary for summary, _ in descriptions)
    random.Random(1).shuffle(descriptions)
    for _, body in descriptions:
        yield from _sentences(" ".join(body.replace("\n .\n", "\n").split()))


def distinct_texts(count: int) -> list[str]:
    texts: dict[str, str] = {}
    for source in (_recorded(), _packages()):
        for text in source:
            if len(texts) == count:
                break
            texts.setdefault(" ".join(text.lower().split()), text)
    if len(texts) < count:
        raise SystemExit(f"found only {len(texts)} distinct texts")
    return random.Random(1).sample(list(texts.values()), count)


def embeddings(name: str, texts: Callable[[], Sequence[str]]) -> np.ndarray:
    file = CACHE / f"{name}.npy"
    if not file.exists():
        CACHE.mkdir(parents=True, exist_ok=True)
        np.save(file, _embed(texts()))
    return np.load(file)


def _embed(texts: Sequence[str]) -> np.ndarray:
    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.enable_truncation(256)
    tokenizer.no_padding()
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    weights = hf_hub_download(MODEL, "onnx/model_quantized.onnx")
    model = onnxruntime.InferenceSession(weights, options)
    tokens = [tokenizer.encode(text).ids for text in texts]
    by_length: dict[int, list[int]] = {}  # batches of one length need no padding
    for number, ids in enumerate(tokens):
        by_length.setdefault(len(ids), []).append(number)
    vectors = np.empty((len(texts), 384), np.float32)
    for numbers in by_length.values():
        for first in range(0, len(numbers), 32):
            batch = numbers[first : first + 32]
            ids = np.array([tokens[number] for number in batch])
            mask, types = np.ones_like(ids), np.zeros_like(ids)
            inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": types}
            vectors[batch] = model.run(None, inputs)[0].mean(axis=1)
    return vectors / np.linalg.norm(vectors, axis=1, keepdims=True)
