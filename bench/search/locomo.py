"""Evidence recall@10 on LoCoMo (Maharana et al., ACL 2024), beside plain FTS5."""

import re
import sqlite3
import statistics
from collections import defaultdict
from functools import partial

import corpus
from side_by_side import fresh_space


def plain_fts5(table: sqlite3.Connection, question: str) -> list[int]:
    words = " OR ".join(f'"{word}"' for word in re.findall(r"\w+", question))
    sql = "SELECT rowid FROM turns WHERE turns MATCH ? ORDER BY rank LIMIT 10"
    return [row[0] for row in table.execute(sql, [words])]


def main() -> None:
    recalls = defaultdict(list)
    with fresh_space() as space:
        index = space.index("turns")
        index.create("/talks/*/*", text="/text", vector="/vector", dimensions=384)
        for sample in corpus.locomo():
            name, turns = sample["sample_id"], corpus.turns_of(sample)
            texts = [f"{turn['speaker']}: {turn['text']}" for turn in turns]
            vectors = corpus.embeddings(f"{name}-turns", partial(list, texts))
            questions = [one["question"] for one in sample["qa"]]
            queries = corpus.embeddings(f"{name}-questions", partial(list, questions))
            space["talks"][name] = [
                {"text": text, "vector": vector.tobytes()}
                for text, vector in zip(texts, vectors, strict=True)
            ]
            table = sqlite3.connect(":memory:")
            table.execute(
                "CREATE VIRTUAL TABLE turns USING fts5(text, tokenize='porter unicode61')"
            )
            table.executemany("INSERT INTO turns(rowid, text) VALUES(?, ?)", enumerate(texts))

            positions = {turn["dia_id"]: position for position, turn in enumerate(turns)}
            search = partial(index.search, path=f"/talks/{name}", select=None)
            for one, query in zip(sample["qa"], queries, strict=True):
                evidence = {positions[turn] for turn in one["evidence"] if turn in positions}
                if one["category"] > 4 or not evidence:
                    continue
                text, vector = one["question"], query.tobytes()
                rankings = {
                    "plain FTS5": plain_fts5(table, text),
                    "text": [hit.position for hit in search(text)],
                    "vector": [hit.position for hit in search(vector=vector)],
                    "hybrid": [hit.position for hit in search(text, vector=vector)],
                }
                for kind, found in rankings.items():
                    recalls[kind].append(len(evidence & set(found)) / len(evidence))
    for kind, each in recalls.items():
        print(f"{kind:12} {statistics.mean(each):.3f} over {len(each)} questions")


if __name__ == "__main__":
    main()
