"""Fine-tune a small language model on texts/*.txt, and save it in model/."""

import os
from pathlib import Path

from datasets import load_dataset
from transformers import (
    AutoModelForCausalLM,
    AutoTokenizer,
    DataCollatorForLanguageModeling,
    Trainer,
    TrainingArguments,
)

MODEL, CHECKPOINTS = "distilbert/distilgpt2", Path(os.environ["JOBD_CHECKPOINT"])

tokenizer = AutoTokenizer.from_pretrained(MODEL)
tokenizer.pad_token = tokenizer.eos_token
texts = load_dataset("text", data_files="texts/*.txt", split="train")
texts = texts.filter(lambda line: line["text"].strip())
texts = texts.map(
    lambda lines: tokenizer(lines["text"], truncation=True, max_length=512),
    batched=True,
    remove_columns=["text"],
)
trainer = Trainer(
    model=AutoModelForCausalLM.from_pretrained(MODEL),
    args=TrainingArguments(
        str(CHECKPOINTS), num_train_epochs=3, save_steps=200, save_total_limit=2
    ),
    train_dataset=texts,
    data_collator=DataCollatorForLanguageModeling(tokenizer, mlm=False),
)
# trainer_state.json is written last, so a checkpoint without it was interrupted.
whole = sorted(CHECKPOINTS.glob("checkpoint-*/trainer_state.json"), key=os.path.getmtime)
trainer.train(resume_from_checkpoint=str(whole[-1].parent) if whole else None)
trainer.save_model("model")
tokenizer.save_pretrained("model")
