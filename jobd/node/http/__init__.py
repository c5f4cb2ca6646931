"""The HTTP server of a node. It reaches actors only through `gateway.Gateway`."""

from jobd.node.http.app import build_app, build_metrics_app, serve

__all__ = ["build_app", "build_metrics_app", "serve"]
