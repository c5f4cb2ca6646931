"""Search Markdown files by meaning: `index FOLDER`, then `ask QUESTION`."""

# /// script
# dependencies = ["onnxruntime-gpu[cuda,cudnn]", "huggingface-hub", "tokenizers<1"]
# ///
import sys
from pathlib import Path

import numpy as np
import onnxruntime
from huggingface_hub import hf_hub_download
from tokenizers import Tokenizer

MODEL = "Xenova/all-MiniLM-L6-v2"


def vectors_of(texts):
    """Return a unit vector for each text. Texts with similar meanings get similar vectors."""
    tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
    tokenizer.enable_truncation(256)
    tokenizer.enable_padding()
    onnxruntime.preload_dlls()
    providers = onnxruntime.get_available_providers()[-2:]  # CUDA if available, otherwise the CPU
    model = onnxruntime.InferenceSession(
        hf_hub_download(MODEL, "onnx/model.onnx"), providers=providers
    )
    found = []
    for start in range(0, len(texts), 16):
        tokens = tokenizer.encode_batch(texts[start : start + 16])
        ids = np.array([each.ids for each in tokens])
        mask = np.array([each.attention_mask for each in tokens])
        inputs = {"input_ids": ids, "attention_mask": mask, "token_type_ids": ids * 0}
        found.append((model.run(None, inputs)[0] * mask[:, :, None]).sum(axis=1))
    sums = np.concatenate(found)
    return sums / np.linalg.norm(sums, axis=1, keepdims=True)


def index(folder):
    files = sorted(Path(folder).rglob("*.md"))
    notes = [(str(file), text) for file in files for text in file.read_text().split("\n\n")]
    notes.sort(key=lambda note: len(note[1]))
    np.savez("index.npz", notes=notes, vectors=vectors_of([text for _, text in notes]))
    print(len(notes), "notes of", len(files), "files")


def ask(question):
    known = np.load("index.npz")
    likeness = known["vectors"] @ vectors_of([question])[0]
    for place in likeness.argsort()[::-1][:3]:
        print(*known["notes"][place], sep="\n", end="\n\n")


{"index": index, "ask": ask}[sys.argv[1]](sys.argv[2])
