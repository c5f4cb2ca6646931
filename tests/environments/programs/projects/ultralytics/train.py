"""Train a detector from scratch. Ultralytics numbers its runs, and keeps settings in the home."""

from types import SimpleNamespace

from ultralytics import YOLO
from ultralytics.models.yolo.detect import DetectionTrainer


class Trainer(DetectionTrainer):
    """It skips validation, which needs a torchvision built for the same kind of PyTorch."""

    def get_validator(self):
        return SimpleNamespace(metrics=SimpleNamespace(keys=[]))

    def validate(self):
        return {}, None

    def final_eval(self):
        pass


YOLO("yolo11n.yaml").train(
    trainer=Trainer, data="boxes.yaml", epochs=1, imgsz=64, batch=4, workers=0, plots=False
)
