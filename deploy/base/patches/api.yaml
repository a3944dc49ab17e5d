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
          env:
            # With a purge URL, a CDN may keep moderated pictures. Only notify gets the token.
            - name: PHOTO_PURGE_URLS
              valueFrom: {secretKeyRef: {name: photo-purge, key: urls, optional: true}}
          ports:
            - {name: http, containerPort: 8000}
          lifecycle:
            # Keep serving until load balancers have removed the pod.
            preStop:
              sleep: {seconds: 5}
