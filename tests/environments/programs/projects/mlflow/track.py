"""MLflow stores the absolute path of mlruns/ in its database when it creates an experiment."""

from pathlib import Path

import mlflow
from sklearn.linear_model import LinearRegression

slope = int(Path("slope.txt").read_text())
mlflow.set_tracking_uri("sqlite:///mlflow.db")
mlflow.set_experiment("lines")
with mlflow.start_run():
    model = LinearRegression().fit([[0], [1]], [0, slope])
    mlflow.log_param("slope", slope)
    mlflow.log_text(f"{model.predict([[10]])[0]:.0f}", "prediction.txt")
    mlflow.sklearn.log_model(model, name="line", pip_requirements=["scikit-learn"])
