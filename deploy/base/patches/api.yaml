apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
spec:
  template:
    spec:
      # The sleep below, PHOTO_SHUTDOWN_GRACE_S (30) for requests in progress, and time to close connections.
      terminationGracePeriodSeconds: 50
      containers:
        - name: photo-pipeline
          # The later entry takes precedence, so your own PHOTO_TRASH_S overrides photo-trash.
          envFrom:
            # Only a new installation creates it: docs/operations/kubernetes.md#trash.
            - configMapRef: {name: photo-trash, optional: true}
            - configMapRef: {name: photo-pipeline}
          ports:
            - {name: http, containerPort: 8000}
          lifecycle:
            # Keep serving until load balancers have removed the pod.
            preStop:
              sleep: {seconds: 5}
