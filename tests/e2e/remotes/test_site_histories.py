"""Goal: sites end equal after a short random history (site_history.py).

tests/soak/site_histories.py tries longer ones, with other seeds.
"""
import pytest

from rig.remotes.site_history import GroupHistory, PairHistory, history_of


@pytest.mark.parametrize("kind", [GroupHistory, PairHistory], ids=["group", "pair"])
def test_sites_end_equal(kind, tmp):
    with history_of(kind, 1, tmp) as history:
        for _ in range(60):
            history.step()
        assert history.check() > 0
