"""Embed Markdown files on all nodes, and search them: `embed.py FOLDER QUESTION`."""

import functools
import sys
from pathlib import Path

import jobd

MODEL = "Xenova/all-MiniLM-L6-v2"


@functools.cache
def load():
    import onnxruntime
    from huggingface_hub import hf_hub_download
    from tokenizers import Tokenizer

    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.enable_truncation(256)
    tokenizer.no_padding()
    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1  # a node runs one job on each core
    return tokenizer, onnxruntime.InferenceSession(
        hf_hub_download(MODEL, "onnx/model.onnx"), options
    )


@jobd.job(dependencies=["onnxruntime", "huggingface-hub", "tokenizers<1"], idempotent=True)
def embed(text: str) -> list[float]:
    import numpy as np

    tokenizer, model = load()
    ids = np.array([tokenizer.encode(text).ids])
    inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
    vector = model.run(None, inputs)[0][0].mean(axis=0)
    return (vector / np.linalg.norm(vector)).tolist()


if __name__ == "__main__":
    folder, question = sys.argv[1:]
    files = sorted(Path(folder).rglob("*.md"))
    paragraphs = [text for file in files for text in file.read_text("utf-8").split("\n\n")]
    vectors = embed.map([question, *paragraphs])
    wanted = next(vectors)
    scores = [sum(a * b for a, b in zip(wanted, vector, strict=True)) for vector in vectors]
    print(len(scores), "paragraphs")
    for _, text in sorted(zip(scores, paragraphs, strict=True), reverse=True)[:3]:
        print(text, end="\n\n")
