# Scale the API by CPU, and each stage by the length of its queue. Needs metrics-server and KEDA.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - api.yaml
  - stages.yaml

configMapGenerator:
  - name: photo-pipeline
    behavior: merge
    literals:
      # KEDA sees only the queues, not the uploads that wait for their turn. With 500 photos in the queues, one owner
      # can call up all replicas of detect.
      - PHOTO_OWNER_MAX_QUEUED=500

patches:
  # The autoscaler sets the number of replicas; a number in the manifest would reset it at every apply.
  - path: no-replicas.yaml
    target: {kind: Deployment, name: api|resize|watermark|detect}
  - path: requests.yaml
    target: {kind: Deployment, name: resize|watermark|detect}
