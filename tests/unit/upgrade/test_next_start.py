"""A node finds the faults that would keep it from starting again."""

import pytest

from actors.errors import ConfigError
from jobd.node import config as configuration
from jobd.node.data.link_keys import LinkKeys
from jobd.node.wiring.upgrades import check_next_start


@pytest.mark.parametrize("name", ["node.curve", "local.curve"])
def test_a_key_that_others_can_read_blocks_changes(tmp_path, name):
    config = configuration.load(None, {}, {"node.data": str(tmp_path)})
    LinkKeys(tmp_path).make()
    check_next_start(config, lambda: config)
    (tmp_path / "keys" / name).chmod(0o644)
    with pytest.raises(ConfigError, match=f"{name} can be read by other users"):
        check_next_start(config, lambda: config)
