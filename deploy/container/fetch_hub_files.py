"""Put the files that list_hub_files.py has printed into the cache of huggingface_hub.

``download-models`` takes them from there. This script imports nothing from the project, so that its
layer of the build outlasts a change of the source.
"""

import json
import sys

from huggingface_hub import hf_hub_download

for repository, revision, file, is_required in json.load(sys.stdin):
    print(f"fetching {file} of {repository}", flush=True)
    try:
        hf_hub_download(repository, file, revision=revision)
    except Exception as error:  # noqa: BLE001  # the library's errors have no common class
        reason = str(error.__cause__ or error)
        if is_required:
            sys.exit(f"{reason}\nTo supply the models from a folder, see deploy/models/README.md.")
        print(f"skipped for now: {' '.join(reason.split())}")
