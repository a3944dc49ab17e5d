# The image's name, for compose.yml, the Kubernetes manifests and the Makefile.
# Keep the line's form: kustomization.yaml cuts the name out of it.
services:
  image:
    image: ${PIPELINE_IMAGE:-photo-pipeline:1.0.0}
