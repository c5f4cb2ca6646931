"""Write a tiny language model, and a text for it to learn."""

from pathlib import Path

from transformers import GPT2Tokenizer, LlamaConfig, LlamaForCausalLM

tokens = ["<|endoftext|>", *"0123456789*="]
GPT2Tokenizer(vocab={token: n for n, token in enumerate(tokens)}, merges=[]).save_pretrained("base")
sizes = {"hidden_size": 16, "intermediate_size": 16, "num_attention_heads": 2}
config = LlamaConfig(vocab_size=len(tokens), num_hidden_layers=1, **sizes)
LlamaForCausalLM(config).save_pretrained("base")
Path("texts").mkdir()
Path("texts/train.txt").write_text("".join(f"{n}*{n}={n * n}\n" for n in range(320)))
