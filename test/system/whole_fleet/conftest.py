"""Makes a failed comparison in these modules show both sides."""

import pytest

pytest.register_assert_rewrite("fleet_actions", "fleet_readers")
