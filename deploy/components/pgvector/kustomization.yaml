# Keeps the search index in PostgreSQL with pgvector, and runs one such server: docs/operations/pgvector.md. Create the
# Secret first. The server keeps the password of its first start.
#
#   password=$(openssl rand -hex 24)
#   kubectl -n photo-pipeline create secret generic photo-search --from-literal=password="$password" \
#     --from-literal=url="postgresql://photo_pipeline:$password@pgvector:5432/photo_search"
#
# Memory and volume in server.yaml are for a million photos; patch them in your overlay. The server has no TLS and no
# replica, so searches by description get 503 while it restarts. It needs no backup, because the role `search` refills an
# empty database from MongoDB. This component is checked only against Kubernetes' schemas, not in a cluster.
#
# To use a server of your own, such as a managed one or a cluster of an operator, put only its `url` into the Secret. Allow
# its pods or IP addresses in the network policy search-to-pgvector, and add this to your overlay:
#
#   replicas:
#     - {name: pgvector, count: 0}
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component

resources:
  - server.yaml
  - network.yaml

configMapGenerator:
  - name: pgvector
    files: [set-up.sql]
    options:
      labels: {app.kubernetes.io/part-of: photo-pipeline}

patches:
  # `commands` needs the URL for `check`.
  - path: search.yaml
    target: {kind: Deployment, name: search|commands}
