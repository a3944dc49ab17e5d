"""Break the pipeline on purpose: acknowledge a message before publishing the next one.

The soak test must fail with it. Python runs this file at its start if its folder is on PYTHONPATH.
Nothing imports it.
"""

import sys

if "--role" in sys.orig_argv and "resize" in sys.orig_argv:
    from photo_pipeline.domain.photo import Photo
    from photo_pipeline.pipeline.worker.attempt import Attempt
    from photo_pipeline.pipeline.worker.consumer import StageConsumer

    forward = StageConsumer._forward

    async def lose_one_message(_self: StageConsumer, _attempt: Attempt, _photo: Photo) -> None:
        """Do what a kill between the two steps does. On a busy machine, no kill may hit them."""
        StageConsumer._forward = forward

    StageConsumer._forward = lose_one_message

if "--role" in sys.orig_argv and "reconcile" in sys.orig_argv:
    from photo_pipeline.reconcile import lost_messages

    async def repair_nothing(*_: object) -> int:
        """Leave the loss, which ``reconcile`` would repair if the soak took over a minute."""
        return 0

    lost_messages.republish_lost = repair_nothing
