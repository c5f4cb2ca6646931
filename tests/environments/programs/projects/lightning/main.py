"""Lightning's command line, with its demo model."""

import time

from lightning.pytorch.cli import LightningCLI
from lightning.pytorch.demos.boring_classes import BoringDataModule, BoringModel


class Model(BoringModel):
    def on_train_epoch_start(self):
        print(f"starting epoch {self.current_epoch}")
        time.sleep(0.5)


LightningCLI(Model, BoringDataModule)
