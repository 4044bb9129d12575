"""Retrieval over past conversations in two regions, before, during and after a partition.

Each region answers from its own index, by words and by meaning. The first run downloads the
embedding model, sentence-transformers/all-MiniLM-L6-v2 as ONNX (90 MB).

    pip install . numpy onnxruntime "tokenizers<1" huggingface_hub
    python examples/python/retrieval.py
"""

import tempfile
from collections.abc import Callable, Sequence

import rejoin
from rejoin.testing import Regions

Embed = Callable[[str], Sequence[float]]

PAST = {
    "march": ["I get dizzy near the window, so please book the aisle.", "My bag is 23 kg."],
    "june": ["No peanuts for me: I am allergic.", "Charge it to the card that ends in 4417."],
}


def load_model() -> Embed:
    import numpy as np
    import onnxruntime
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    name = "Xenova/all-MiniLM-L6-v2"
    tokenizer = Tokenizer.from_file(hf_hub_download(name, "tokenizer.json"))
    tokenizer.no_padding()
    model = onnxruntime.InferenceSession(hf_hub_download(name, "onnx/model.onnx"))

    def embed(text: str) -> Sequence[float]:
        ids = np.array([tokenizer.encode(text).ids])
        mask, types = np.ones_like(ids), np.zeros_like(ids)
        inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": types}
        return model.run(None, inputs)[0][0].mean(axis=0).tolist()

    return embed


def main(embed: Embed) -> None:
    def remember(space: rejoin.Space, conversation: str, text: str) -> None:
        turn = {"text": text, "embedding": rejoin.embedding(embed(text))}
        space["users"]["ada"].list(conversation).append(turn)

    def ask(region: str, space: rejoin.Space, question: str) -> None:
        (hit,) = space.index("turns").search(
            question, vector=embed(question), path="/users/ada", select="/text", limit=1
        )
        print(f"  {region}: {question}\n    {hit.names[-1]}: {hit.value}")

    with tempfile.TemporaryDirectory() as folder, Regions(folder) as regions:
        frankfurt, virginia = regions.spaces("memory")
        frankfurt.index("turns").create(
            "/users/*/*/*", text="/text", vector="/embedding", dimensions=len(embed("a"))
        )
        for conversation, texts in PAST.items():
            for text in texts:
                remember(frankfurt, conversation, text)
        regions.settle()

        print("Both regions have the past conversations:")
        ask("Virginia", virginia, "Which food must she avoid?")

        regions.cut()
        remember(frankfurt, "today", "My dog Bruno is coming along on this trip.")
        remember(virginia, "tonight", "I need a hotel close to the airport.")
        print("During the partition, each region finds what it knows:")
        ask("Frankfurt", frankfurt, "Is a pet coming along?")
        ask("Virginia", virginia, "Is a pet coming along?")

        regions.heal()
        print("After it, both find everything:")
        ask("Virginia", virginia, "Is a pet coming along?")
        ask("Frankfurt", frankfurt, "What kind of hotel does she want?")


if __name__ == "__main__":
    main(load_model())
