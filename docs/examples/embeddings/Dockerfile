FROM python:3.12-slim
# Without a GPU, set `build: {context: ., args: {RUNTIME: onnxruntime}}`, and remove `resources`.
ARG RUNTIME=onnxruntime-gpu[cuda,cudnn]
RUN pip install --no-cache-dir "$RUNTIME" huggingface-hub "tokenizers<1"
WORKDIR /app
COPY search.py .
CMD ["python", "search.py", "index", "notes"]
