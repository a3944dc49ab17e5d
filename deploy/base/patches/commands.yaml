apiVersion: apps/v1
kind: Deployment
metadata:
  name: commands
spec:
  template:
    spec:
      terminationGracePeriodSeconds: 5
      containers:
        - name: photo-pipeline
          # As for the API, so that `check` reports the site's settings.
          envFrom:
            - configMapRef: {name: photo-trash, optional: true}
            - configMapRef: {name: photo-turns, optional: true}
            - configMapRef: {name: photo-pipeline}
          # A command has no health port.
          ports: null
          startupProbe: null
          livenessProbe: null
          readinessProbe: null
