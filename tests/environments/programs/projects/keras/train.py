"""Keras saves its best model before the interruption, and continues from its backup."""

import subprocess

import keras
import numpy as np


def learning_rate(epoch):
    if epoch == 3:
        subprocess.run("./halfway", check=True)
    return 0.1 if epoch < 2 else 3.0  # the loss rises again


keras.utils.set_random_seed(1)
x = np.random.default_rng(1).random((32, 4))
model = keras.Sequential([keras.Input((4,)), keras.layers.Dense(1)])
model.compile("sgd", "mse")
callbacks = [
    keras.callbacks.BackupAndRestore("backup"),
    keras.callbacks.ModelCheckpoint("model/{epoch}.keras", "loss", save_best_only=True),
    keras.callbacks.CSVLogger("history.csv", append=True),
    keras.callbacks.LearningRateScheduler(learning_rate),
]
print("starting to fit")
model.fit(x, x.sum(axis=1), epochs=6, shuffle=False, callbacks=callbacks, verbose=2)
model.save("model/last.keras")
