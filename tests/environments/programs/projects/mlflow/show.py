"""Print the files of each run and model that the database knows, as far as this folder has them."""

import sqlite3
from pathlib import Path

database = sqlite3.connect("mlflow.db")
for run, status in database.execute("SELECT run_uuid, status FROM runs ORDER BY start_time"):
    print(status, Path(f"mlruns/1/{run}/artifacts/prediction.txt").read_text())
for (model,) in database.execute("SELECT model_id FROM logged_models"):
    print(sorted(file.name for file in Path(f"mlruns/1/models/{model}/artifacts").iterdir()))
