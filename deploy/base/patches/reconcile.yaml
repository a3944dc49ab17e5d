apiVersion: apps/v1
kind: Deployment
metadata:
  name: reconcile
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          # As for the API: docs/operations/kubernetes.md#turns.
          envFrom:
            - configMapRef: {name: photo-turns, optional: true}
            - configMapRef: {name: photo-pipeline}
