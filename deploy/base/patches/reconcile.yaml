apiVersion: apps/v1
kind: Deployment
metadata:
  name: reconcile
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          # As for the API: docs/start/install.md#what-each-way-to-start-gives-you.
          envFrom:
            - configMapRef: {name: photo-turns, optional: true}
            - configMapRef: {name: photo-pipeline}
