name: Tests

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:
    inputs:
      long:
        description: Run the long tests instead of the others
        type: boolean
      runners:
        description: The runners, as a JSON list; by default x86-64 and ARM
        type: string

permissions:
  contents: read

# A new commit of a pull request cancels the run for the previous commit.
concurrency:
  group: tests-${{ github.event.pull_request.number || github.run_id }}
  cancel-in-progress: true

jobs:
  # The README's commands, as a new user runs them. Without git, the checkout has no history.
  readme:
    if: ${{ !inputs.long }}
    strategy:
      fail-fast: false
      matrix:
        runner: ${{ fromJSON(inputs.runners || '["ubuntu-24.04", "ubuntu-24.04-arm"]') }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    container:
      image: docker.io/library/debian:bookworm-slim
      options: --init --shm-size=10g --ulimit=nofile=65536
    steps:
      - name: Install only what the README names
        run: |
          apt-get update
          apt-get install --yes --no-install-recommends ca-certificates python3-venv make
          useradd --create-home user
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: chown -R user .
      - run: runuser --user user -- sh -c 'make demo && make test'

  tests:
    strategy:
      fail-fast: false
      matrix:
        runner: ${{ fromJSON(inputs.runners || '["ubuntu-24.04", "ubuntu-24.04-arm"]') }}
        # These run all system tests. .ci/run has only those that .ci/gate lists.
        target: >-
          ${{ fromJSON(inputs.long && '[
          "test-long PART=partitions",
          "test-long PART=failures",
          "test-long PART=upgrades",
          "test-long PART=operations",
          "test-long PART=features",
          "test-long PART=rest",
          "test-long PART=rabbitmq"
          ]' || '[
          "test-system T=tests/chaos",
          "test-system T=tests/e2e",
          "test-system T=tests/lifecycle",
          "test-system T=tests/integration",
          "test-system T=tests/unit",
          "test-system T=tests/deploy",
          "test-system T=tests/released"
          ]') }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 120
    container:
      # The system tests need Debian packages that Ubuntu lacks, such as chromium-headless-shell.
      image: docker.io/library/python:3.14-bookworm
      # --init: tests wait until the orphans of a killed process are gone.
      # --cap-add: tests run the sandbox as another user, and inspect processes in /proc.
      # --shm-size: the test servers keep their files there if 8 GB are free.
      # --ulimit: Erlang allocates memory for as many files as it may open.
      options: >-
        --init --cap-add=DAC_READ_SEARCH --cap-add=SYS_PTRACE --shm-size=10g --ulimit=nofile=65536
      volumes:
        - /usr/bin/kubectl:/usr/local/bin/kubectl:ro # conda-forge has none for ARM Linux
    env: # a runner has only 14 GB of disk
      PIP_NO_CACHE_DIR: "1"
      UV_NO_CACHE: "1"
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Long tests upgrade from the manifests of earlier releases, and need the history.
          fetch-depth: ${{ inputs.long && '0' || '1' }}
          persist-credentials: false
      - name: Let root read the runner's repository
        run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - name: Install zstd, which compresses the cache faster than gzip
        run: sh .ci/install-packages zstd
      - name: Cache the models and the programs from conda-forge
        uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
        with:
          path: |
            ~/.cache/photo-pipeline
            ~/.cache/huggingface
          # The first job to end saves the cache, and the quick tests download no large models.
          key: >-
            downloads-${{ runner.arch }}-${{ (inputs.long || startsWith(matrix.target, 'test-system'))
            && 'large' || 'small' }}-${{ hashFiles('src/photo_pipeline/detectors/models.py',
            'src/photo_pipeline/embedded/mongod.py',
            'src/photo_pipeline/embedded/rabbitmq.py', 'tests/support/programs.py',
            'src/photo_pipeline/detectors/inference/plate_files.py', 'tests/support/ocr_model.py') }}
      - run: make ${{ matrix.target }}
