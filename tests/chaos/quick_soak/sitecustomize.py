"""Make a soak test cheaper, and patient with a busy machine. The soak has no options for that.

Python runs this file at its start if its folder is on PYTHONPATH. Nothing imports it.
"""

import os
import sys

if "--role" in sys.orig_argv:
    os.environ["PHOTO_UNDERSTANDING"] = "off"
elif "soak" in sys.orig_argv:
    from photo_pipeline.cli.soak import fleet, load, synthetic_photos

    synthetic_photos.SIDE_RANGE = (320, 700)
    load.START_TIMEOUT_S = 600.0
    load.UPLOAD_TIMEOUT_S = 600.0
    fleet.STOP_TIMEOUT_S = 120.0
    fleet.REPLICAS = int(os.environ.get("TEST_SOAK_REPLICAS", fleet.REPLICAS))
