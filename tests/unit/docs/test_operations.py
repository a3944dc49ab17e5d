"""The pages about operations match the code."""

from photo_pipeline.roles import GROUPS, ROLES
from support.manual import first_cells, page


def test_every_role_is_in_the_table() -> None:
    assert sorted(first_cells(page("operations/running"), "Role")) == sorted((*ROLES, *GROUPS))
