# One image for every role:
#
#   docker build -t photo-pipeline -f Containerfile .
#   docker run photo-pipeline --role resize
#   docker run photo-pipeline submit --help
#
# It runs as user 10001 and writes only to its two volumes and /tmp:
#   docker run --read-only --tmpfs /tmp …
#
# Build arguments (--build-arg):
#   UNDERSTANDING=tags             omits the text model (290 MB); off also omits the image model (117 MB).
#                                  Both models are in one file, so only off shortens the download
#   PHOTO_UNSAFE_MODEL=owner/name  includes that model; also give containers the setting
#   PLATES=yes                     includes the model for licence plates (103 MB)
#   BASE=…                         pins the base image; by default, each rebuild gets its latest security updates
#
# The image also gets your own packages, if site/packages has any: docs/reference/extending.md#in-containers.
# To build without access to Hugging Face, see deploy/models/README.md.

ARG PYTHON_VERSION=3.14
ARG BASE=docker.io/library/python:${PYTHON_VERSION}-slim-trixie

FROM ${BASE} AS dependencies
ENV PIP_DISABLE_PIP_VERSION_CHECK=1 PIP_NO_CACHE_DIR=1 PIP_ROOT_USER_ACTION=ignore
WORKDIR /build

# The build backend, in an environment that does not become part of the image.
COPY deploy/requirements/build.lock ./
RUN python -m venv --without-pip /build/backend \
 && pip --python /build/backend install --require-hashes --only-binary :all: -r build.lock

# mongodump and mongorestore for backups, from conda-forge because Debian has neither.
COPY deploy/requirements/rattler.lock deploy/container/install_from_conda_forge.py ./
RUN pip --python /build/backend install --require-hashes --only-binary :all: -r rattler.lock \
 && /build/backend/bin/python install_from_conda_forge.py mongo-tools=100 /build/mongo-tools

# The dependencies, in their own layer because they change rarely.
# Without pip, because nothing is installed in a running container.
# Compile now, because a read-only file system cannot keep byte code: each role starts a second
# faster. Unchecked, because the sources in the image cannot change.
COPY deploy/requirements/runtime.lock ./
RUN python -m venv --without-pip /opt/photo-pipeline \
 && pip --python /opt/photo-pipeline install --no-compile --require-hashes \
    --only-binary :all: -r runtime.lock \
 && python -m compileall -q -j 0 --invalidation-mode unchecked-hash /opt/photo-pipeline/lib

# The models come from huggingface.co now, because a running container may have no internet access and
# cannot store them. UNDERSTANDING is the highest value of PHOTO_UNDERSTANDING that the image supports.
ARG UNDERSTANDING=search
# A repository to download too. Containers use it if they have the setting with the same value.
ARG PHOTO_UNSAFE_MODEL
ENV PHOTO_UNDERSTANDING=${UNDERSTANDING} \
    PHOTO_UNSAFE_MODEL=${PHOTO_UNSAFE_MODEL} \
    XDG_CACHE_HOME=/models \
    HF_HOME=/build/huggingface \
    HF_HUB_DISABLE_TELEMETRY=1 \
    HF_HUB_DISABLE_XET=1
COPY deploy/models /models/photo-pipeline

# Only the list of files leaves this stage, so the download below stays cached while that list is the same.
FROM dependencies AS list
COPY src ./src
COPY deploy/container/list_hub_files.py ./
ARG PLATES
RUN PYTHONPATH=src /opt/photo-pipeline/bin/python list_hub_files.py ${PLATES:+--plates} >hub-files.json

FROM dependencies AS build
COPY --from=list /build/hub-files.json ./
COPY deploy/container/fetch_hub_files.py ./
RUN /opt/photo-pipeline/bin/python fetch_hub_files.py <hub-files.json

COPY pyproject.toml README.md LICENSE ./
COPY src ./src
RUN /build/backend/bin/hatchling build -t wheel \
 && pip --python /opt/photo-pipeline install --no-compile --no-deps --no-index dist/*.whl \
 && python -m compileall -q -j 0 --invalidation-mode unchecked-hash /opt/photo-pipeline/lib/*/site-packages/photo_pipeline

# Convert the models; the command logs them as downloads, but takes them from the layer above.
# Only presets that read text need the OCR model: the second call succeeds if nothing else is missing.
ARG PLATES
RUN /opt/photo-pipeline/bin/photo-pipeline download-models --ocr ${PLATES:+--plates} || { \
      echo "The build ignores HF_TOKEN. To try again, or to supply the models from a folder, see deploy/models/README.md." >&2; \
      HF_HUB_OFFLINE=1 /opt/photo-pipeline/bin/photo-pipeline download-models ${PLATES:+--plates} >/dev/null 2>&1; \
    } \
 && chmod -R a+rX /models

# The site's own packages. .dockerignore hides the rest of `site`. With a pattern and a second file,
# COPY also succeeds without that folder.
COPY LICENSE sit[e] ./site/
RUN for package in site/packages/*; do \
      [ ! -e "$package" ] || pip --python /opt/photo-pipeline install "./$package" || exit; \
    done

RUN mkdir /volumes && mkdir -m 0750 /volumes/photos /volumes/archive /volumes/bucket-copy

FROM ${BASE}
# No label for licences: it would have to cover Debian and every dependency (docs/operations/containers.md#the-image).
LABEL org.opencontainers.image.title="Photo Pipeline" \
      org.opencontainers.image.description="A distributed photo pipeline: resize, watermark, content detection" \
      org.opencontainers.image.version="1.0.0" \
      org.opencontainers.image.vendor="The Photo Pipeline developers"

# Pillow needs FriBiDi for watermarks in joined or right-to-left scripts. Noto adds Urdu, Thai and the
# scripts of India; imaging/watermark/font_files.py uses only its regular weight. restic stores the backups,
# and rclone moves the photos to a bucket.
# hadolint ignore=DL3008
RUN apt-get update \
 && apt-get install -y --no-install-recommends fonts-noto-core libfribidi0 rclone restic \
 && find /usr/share/fonts/truetype/noto -type f ! -name '*-Regular.ttf' -delete \
 && rm -rf /var/lib/apt/lists/*

# The base image has no byte code, so each process and each health check would compile the standard library.
RUN python -c "import compileall, sysconfig; compileall.compile_dir(sysconfig.get_path('stdlib'), quiet=2)"

COPY --from=build /build/mongo-tools/bin/mongodump /build/mongo-tools/bin/mongorestore /usr/local/bin/
# In their own layer, because they change less often than the code.
COPY --from=build /models /opt/photo-pipeline/cache
COPY --from=build /opt/photo-pipeline /opt/photo-pipeline
# A new volume gets the owner of the folder that it is mounted on.
COPY --from=build --chown=10001:10001 /volumes /var/lib/photo-pipeline
COPY deploy/container/healthcheck.py /opt/photo-pipeline/bin/healthcheck

ENV PATH=/opt/photo-pipeline/bin:$PATH \
    HOME=/tmp \
    XDG_CACHE_HOME=/opt/photo-pipeline/cache \
    PYTHONDONTWRITEBYTECODE=1 \
    PYTHONUNBUFFERED=1 \
    PHOTO_HTTP_HOST=0.0.0.0 \
    PHOTO_HEALTH_HOST=0.0.0.0 \
    PHOTO_HEALTH_PORT=9000 \
    PHOTO_STORAGE_URL=file:///var/lib/photo-pipeline/photos \
    SSL_CERT_DIR=/etc/ssl/certs

# A number, because Kubernetes cannot check "runAsNonRoot" for a name.
USER 10001:10001
WORKDIR /tmp
EXPOSE 8000 9000

# Readiness of the role. No restart is needed: a role becomes ready again when its servers are back.
# On busy cores, loading the models takes minutes.
HEALTHCHECK --interval=10s --timeout=5s --start-period=300s --retries=3 \
  CMD ["python", "-IS", "/opt/photo-pipeline/bin/healthcheck"]

# Work in progress may finish within PHOTO_SHUTDOWN_GRACE_S (30 seconds). Allow 40 for a stop.
STOPSIGNAL SIGTERM
ENTRYPOINT ["photo-pipeline"]
CMD ["--role", "all"]
