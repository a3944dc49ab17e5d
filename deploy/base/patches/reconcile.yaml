apiVersion: apps/v1
kind: Deployment
metadata:
  name: reconcile
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          # As in api.yaml.
          envFrom:
            - configMapRef: {name: photo-turns, optional: true}
            - configMapRef: {name: photo-pipeline}
