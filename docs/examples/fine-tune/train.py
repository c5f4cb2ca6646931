"""Fine-tune a small language model on texts/*.txt, and save it in model/."""

import os
import signal
import sys
from pathlib import Path

from datasets import load_dataset
from transformers import (
    AutoModelForCausalLM,
    AutoTokenizer,
    DataCollatorForLanguageModeling,
    Trainer,
    TrainerCallback,
    TrainingArguments,
)

MODEL, CHECKPOINTS = "distilbert/distilgpt2", Path("checkpoints")
LEARNING_RATE = float(os.environ.get("LR", "5e-5"))


class SaveOnStop(TrainerCallback):
    """On the stop signal, finish the current step, save a checkpoint, and exit."""

    stopping = False

    def stop(self, *_):
        """Remember the signal."""
        self.stopping = True

    def on_train_begin(self, args, state, control, **_):
        """Catch the signal from now on."""
        signal.signal(signal.SIGTERM, self.stop)

    def on_step_end(self, args, state, control, **_):
        """Ask for a checkpoint."""
        control.should_save |= self.stopping

    def on_save(self, args, state, control, **_):
        """Exit now that the checkpoint is complete."""
        if self.stopping:
            sys.exit(f"stopped after step {state.global_step}")

    def on_train_end(self, args, state, control, **_):
        """Stop catching the signal, because the last step has been saved."""
        signal.signal(signal.SIGTERM, signal.SIG_DFL)


tokenizer = AutoTokenizer.from_pretrained(MODEL)
tokenizer.pad_token = tokenizer.eos_token
texts = load_dataset("text", data_files="texts/*.txt", split="train")
texts = texts.filter(lambda line: line["text"].strip())
texts = texts.map(
    lambda lines: tokenizer(lines["text"], truncation=True, max_length=512),
    batched=True,
    remove_columns=["text"],
)
texts = texts.train_test_split(test_size=0.05, seed=0)  # the same split in every run
trainer = Trainer(
    # Many models are stored in bfloat16, in which small updates are rounded away.
    model=AutoModelForCausalLM.from_pretrained(MODEL, dtype="float32"),
    args=TrainingArguments(
        str(CHECKPOINTS),
        learning_rate=LEARNING_RATE,
        num_train_epochs=3,
        logging_steps=0.01,  # after each percent, so that a short run has a loss too
        save_steps=200,
        save_total_limit=2,
    ),
    train_dataset=texts["train"],
    eval_dataset=texts["test"],
    data_collator=DataCollatorForLanguageModeling(tokenizer, mlm=False),
    callbacks=[SaveOnStop()],
)
# trainer_state.json is written last, so a checkpoint without it was interrupted.
whole = sorted(CHECKPOINTS.glob("checkpoint-*/trainer_state.json"), key=os.path.getmtime)
trainer.train(resume_from_checkpoint=str(whole[-1].parent) if whole else None)
print(trainer.evaluate())
trainer.save_model("model")
tokenizer.save_pretrained("model")
