"""A client for version 1 of the Container Runtime Interface (CRI), which containerd serves.

Only `client.py` imports `grpc`, which comes with the extra `cri`.
"""
