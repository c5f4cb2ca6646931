seed_everything: 1
trainer:
  max_epochs: 10
  limit_train_batches: 4
  limit_val_batches: 1
  callbacks:
    - class_path: ModelCheckpoint
      init_args: {dirpath: checkpoints, save_last: true}
