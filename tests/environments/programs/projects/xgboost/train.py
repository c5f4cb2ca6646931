"""XGBoost continues from the newest model that its checkpoint callback has saved."""

import subprocess
from pathlib import Path

import numpy as np
import xgboost as xgb


class Halfway(xgb.callback.TrainingCallback):
    def after_iteration(self, model, epoch, evals_log):
        if model.num_boosted_rounds() == 14:
            subprocess.run("./halfway", check=True)


x = np.random.default_rng(1).random((500, 4))
folder = Path("checkpoints")
folder.mkdir(exist_ok=True)
newest = max(folder.iterdir(), key=lambda file: file.stat().st_mtime, default=None)
done = xgb.Booster(model_file=newest).num_boosted_rounds() if newest else 0
print(f"found {done} rounds")
callbacks = [xgb.callback.TrainingCheckPoint(folder, interval=10), Halfway()]
data = xgb.DMatrix(x, x.sum(axis=1))
xgb.train({}, data, 30 - done, xgb_model=newest, callbacks=callbacks).save_model("model.json")
