"""The programs of earlier releases, and the records of what they stored and promised."""
import pytest

# That module has tests, whose failed assertions should show their values.
pytest.register_assert_rewrite("rig.releases.stored")
