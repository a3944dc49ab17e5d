name: Weekly tests

on:
  schedule:
    - cron: 23 3 * * 1
  workflow_dispatch:

permissions:
  contents: read

jobs:
  long:
    uses: ./.github/workflows/tests.yml
    with:
      long: true

  dependencies:
    strategy:
      fail-fast: false
      matrix:
        target: [test-decoders, audit]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: make ${{ matrix.target }}

  models:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: make models-check
      - name: Free disk space for PyTorch
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet
      - name: Compare the NSFW scores with those of timm
        run: |
          PHOTO_UNDERSTANDING=off .venv/bin/photo-pipeline download-models
          .venv/bin/uv pip install --no-cache --python .venv/bin/python 'timm>=1,<2'
          .venv/bin/python tests/bench/timm_parity.py --downloaded

  containers:
    strategy:
      fail-fast: false
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }} # it has Docker, kind and kubectl
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0 # a test upgrades from the manifests of an earlier release
          persist-credentials: false
      - name: Free disk space for the images
        run: sudo rm -rf /usr/local/lib/android /usr/share/dotnet /opt/hostedtoolcache
      - name: Build the image
        id: image
        run: docker build --tag "$(make image-name)" --file Containerfile .
      - run: make compose-check
      - name: Run make cluster-check on kind
        if: ${{ !cancelled() && steps.image.outcome == 'success' }}
        run: |
          kind create cluster --wait 5m
          kind load docker-image "$(make image-name)"
          make cluster-check
