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
          # A command has no health port.
          ports: null
          startupProbe: null
          livenessProbe: null
          readinessProbe: null
