"""The cache of `datasets` is in the home, and its keys have the path and the time of each text."""

from pathlib import Path

from datasets import load_dataset

BATCH = 1


def tokenize(rows):
    print("tokenizing")
    return {"ids": [list(text.encode()) for text in rows["text"]]}


tokenized = load_dataset("text", data_files="texts/*.txt", split="train").map(
    tokenize, batched=True
)
with Path("batches.txt").open("a") as batches:
    print(tokenized[:BATCH]["ids"], file=batches)
