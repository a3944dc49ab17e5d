name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  wheel:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      image: ${{ steps.name.outputs.image }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Compare the tag with the version, and name the image
        id: name
        run: |
          version=$(sed -n 's/^__version__ = "\(.*\)"$/\1/p' src/photo_pipeline/__init__.py)
          if [ "$GITHUB_REF_NAME" != "v$version" ]; then
            echo "::error::The tag is $GITHUB_REF_NAME, but the package has version $version."
            exit 1
          fi
          # The registry accepts only lower-case names.
          echo "image=ghcr.io/${GITHUB_REPOSITORY,,}:$version" >>"$GITHUB_OUTPUT"
      - name: Build the wheel
        run: |
          python3 -m venv "$RUNNER_TEMP/backend"
          "$RUNNER_TEMP/backend/bin/pip" install --require-hashes -r deploy/requirements/build.lock
          "$RUNNER_TEMP/backend/bin/hatchling" build -t wheel
      - uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: wheel
          path: dist/*.whl
          if-no-files-found: error

  tests:
    needs: wheel
    uses: ./.github/workflows/tests.yml
    with:
      # A release waits only for tests that have passed before. Add ARM once its job has.
      runners: '["ubuntu-24.04"]'

  # By default, the NSFW model decides about every upload. The other tests use a substitute for it.
  models:
    needs: wheel
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: make models-check

  # Each processor builds its own image, because emulation is too slow to convert the models.
  images:
    needs: [wheel, tests, models]
    strategy:
      matrix:
        include:
          - { runner: ubuntu-24.04, processor: amd64 }
          - { runner: ubuntu-24.04-arm, processor: arm64 }
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 45
    permissions:
      contents: read
      packages: write
    env:
      IMAGE: ${{ needs.wheel.outputs.image }}-${{ matrix.processor }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - name: Build the image, and check that it starts
        run: |
          docker build --tag "$IMAGE" --file Containerfile \
            --label "org.opencontainers.image.source=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY" \
            --label "org.opencontainers.image.revision=$GITHUB_SHA" .
          docker run --rm --read-only --tmpfs /tmp "$IMAGE" --version
      # The build succeeds without the OCR model, but `detect` may be unable to download it later.
      - name: Check that the image has all models
        run: |
          docker run --rm --read-only --tmpfs /tmp --network none \
            --env HF_HUB_OFFLINE=1 --env PHOTO_UNDERSTANDING=search "$IMAGE" download-models --ocr
      - name: Push the image
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker push "$IMAGE"

  # This job may write to the repository, so it runs none of the project's code.
  publish:
    needs: [wheel, images]
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    permissions:
      contents: write
      packages: write
    env:
      IMAGE: ${{ needs.wheel.outputs.image }}
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/download-artifact@3e5f45b2cfb9172054b4087a40e8e0b5a5461e7c # v8.0.1
        with:
          name: wheel
      - name: Give the images of both processors one name
        run: |
          docker login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<<"$GH_TOKEN"
          docker buildx imagetools create --tag "$IMAGE" "$IMAGE-amd64" "$IMAGE-arm64"
      - name: Create the release
        run: |
          changelog="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md"
          gh release create "$GITHUB_REF_NAME" ./*.whl --repo "$GITHUB_REPOSITORY" --verify-tag \
            --notes "See the [changelog]($changelog). The image for x86-64 and ARM is \`$IMAGE\`."
