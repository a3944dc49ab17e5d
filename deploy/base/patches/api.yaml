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
          # The last entry takes precedence, so your own settings override photo-trash and photo-turns.
          envFrom:
            # Only a cluster without the component site has these two: docs/operations/kubernetes.md#a-cluster-without-a-folder.
            - configMapRef: {name: photo-trash, optional: true}
            - configMapRef: {name: photo-turns, optional: true}
            - configMapRef: {name: photo-pipeline}
          ports:
            - {name: http, containerPort: 8000}
          lifecycle:
            # Keep serving until load balancers have removed the pod.
            preStop:
              sleep: {seconds: 5}
