"""Jobs that add the name of their node to a volume, on the nodes n1 and pc."""

from concurrent.futures import ThreadPoolExecutor

from tests.integration.node_process import until


def home_of(folder, node):
    """Return the variables that give a node its own home."""
    (home := folder / f"home-{node}").mkdir(exist_ok=True)
    return {"HOME": str(home)}


def volume_at(folder, node, name):
    return folder / f"home-{node}" / ".cache" / f"jobd-volume-{name}"


def rows(folder, name):
    """Return the rows in each node's volume of a name."""
    files = (volume_at(folder, node, name) / "rows" for node in ("n1", "pc"))
    return [file.read_text().split() for file in files if file.exists()]


def submit(node, volume, **spec):
    return node.submit(shell="echo $JOBD_NODE >> db/rows", volumes=[f"{volume}:db"], **spec)


def run(node, volume, count=1, **spec):
    """Submit some jobs at the same time, and wait for their success."""
    with ThreadPoolExecutor(count) as pool:
        ids = list(pool.map(lambda _: submit(node, volume, **spec), range(count)))
    assert {node.ended(id_)["state"] for id_ in ids} == {"succeeded"}


def await_report(node, submit_job):
    """Run one job, but only once a node has reported its volume."""
    paths = [f"/nodes/{each['id']}" for each in node.call("GET", "/nodes")["items"]]
    for path in paths:
        node.call("POST", f"{path}/cordon")
    job = submit_job()
    until(lambda: "has its volume" in str(node.call("GET", f"/jobs/{job}/explain")))
    for path in paths:
        node.call("POST", f"{path}/uncordon")
    assert node.ended(job)["state"] == "succeeded"
