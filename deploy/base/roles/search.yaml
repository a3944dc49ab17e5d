apiVersion: apps/v1
kind: Deployment
metadata:
  name: search
  labels: &role
    app.kubernetes.io/component: search
spec:
  replicas: 1
  selector:
    matchLabels: *role
  template:
    metadata:
      labels: *role
    spec:
      containers:
        - name: photo-pipeline
          args: [--role, search]
          resources:
            requests: {cpu: 100m, memory: 768Mi}
            # For PHOTO_SEARCH_MAX_PHOTOS, a million by default: docs/reference/search.md#size-of-the-index.
            limits: {cpu: "2", memory: 1792Mi}
