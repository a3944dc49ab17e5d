"""What jobs need besides their stores."""


async def no_gate_problem(_):
    """Report that the workers can run every check."""
