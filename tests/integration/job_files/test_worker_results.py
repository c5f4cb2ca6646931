"""A worker has the original of a large output: what `job keep` and a backup say, and its move."""

from jobd.dev.free_port import free_port
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl

DIGITS = 200_000


def test_a_backup_names_a_kept_output_until_an_evacuation_brings_it(tmp_path):
    address = f"127.0.0.1:{free_port()}"
    with running(tmp_path / "cloud", "--name=cloud", f"--cluster={address}") as cloud:
        token = cloud.call("POST", "/cluster/join-tokens", {})["token"]

        def says(*arguments):
            return " ".join(Jobctl(cloud.data)(*map(str, arguments), code=0).both.split())

        with running(tmp_path / "pc", "--name=pc", f"--join={address}", f"--join-token={token}"):
            script = f"printf '\"%0{DIGITS}d\"' 0 >$JOBD_OUTPUT"
            job = cloud.submit(name="batch", shell=script, checkpoint={}, placement={"node": "pc"})
            until(lambda: (cloud.job(job)["output_kept"] or {}).get("caches"))
            promise = (
                "output_kept on pc until you delete the job; the cache on cloud may go earlier"
            )
            assert promise in says("job", "keep", job)
            assert "lacks" not in says("backup", "create", tmp_path / "whole")

            says("node", "prune", "cloud")
            told = says("backup", "create", tmp_path / "partial")
            assert "lacks 1 costly or kept result (195" in told and "the output of job" in told
            assert "[backup_lacks_results]" in told
            assert "lacks" not in says("backup", "create", tmp_path / "small", "--without-files")
            assert "`jobctl job output`" in told and "0" * DIGITS in says("job", "output", job)
            says("node", "prune", "cloud")

            says("node", "drain", "pc", "--evacuate")
        assert "output_kept on cloud until you delete the job" in says("job", "get", job)
        assert cloud.call("GET", f"/jobs/{job}/output") == "0" * DIGITS
        cloud.stop()
        assert "lacks" not in says("backup", "create", tmp_path / "stopped")
