"""Search Markdown files with a model that stays loaded: `embed.py FOLDER QUESTION`."""

import sys
from pathlib import Path

import jobd

MODEL = "Xenova/all-MiniLM-L6-v2"


@jobd.server(dependencies=["onnxruntime", "huggingface-hub", "tokenizers<1"], idempotent=True)
class Embedder:
    """Loads the model once, when the first call starts the server."""

    def __init__(self):
        import onnxruntime
        from huggingface_hub import hf_hub_download
        from tokenizers import Tokenizer

        self.tokenizer = Tokenizer.from_file(hf_hub_download(MODEL, "tokenizer.json"))
        self.tokenizer.enable_truncation(256)
        self.tokenizer.no_padding()
        self.model = onnxruntime.InferenceSession(hf_hub_download(MODEL, "onnx/model.onnx"))
        print("loaded", MODEL)

    def embed(self, text: str) -> list[float]:
        """Return a unit vector. Texts with similar meanings get similar vectors."""
        import numpy as np

        ids = np.array([self.tokenizer.encode(text).ids])
        inputs = {"input_ids": ids, "attention_mask": ids * 0 + 1, "token_type_ids": ids * 0}
        vector = self.model.run(None, inputs)[0][0].mean(axis=0)
        return (vector / np.linalg.norm(vector)).tolist()


if __name__ == "__main__":
    folder, question = sys.argv[1:]
    files = sorted(Path(folder).rglob("*.md"))
    paragraphs = [text for file in files for text in file.read_text("utf-8").split("\n\n")]
    vectors = Embedder.deploy().embed.map([question, *paragraphs])
    wanted = next(vectors)
    scores = [sum(a * b for a, b in zip(wanted, vector, strict=True)) for vector in vectors]
    print(len(scores), "paragraphs")
    for _, text in sorted(zip(scores, paragraphs, strict=True), reverse=True)[:3]:
        print(text, end="\n\n")
