# Lets every role reach a bucket on another machine: docs/operations/growing.md#move-the-photos-to-a-bucket.
# Only the sandbox then keeps the decoders from the internet, as with small.yml.

services:
  resize: &connected
    networks: [inside, outside]
  watermark: *connected
  detect: *connected
  archive: *connected
  monitor: *connected
  reconcile: *connected
  search: *connected
