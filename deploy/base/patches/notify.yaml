apiVersion: apps/v1
kind: Deployment
metadata:
  name: notify
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          env:
            # Without the Secret no webhooks are sent. As variables, because a missing `_FILE` would be an error.
            - name: PHOTO_WEBHOOK_URLS
              valueFrom: {secretKeyRef: {name: photo-webhooks, key: urls, optional: true}}
            - name: PHOTO_WEBHOOK_SECRET
              valueFrom: {secretKeyRef: {name: photo-webhooks, key: secret, optional: true}}
            # Likewise for purges: docs/guides/cdn.md. A cache inside the cluster needs a network policy.
            - name: PHOTO_PURGE_URLS
              valueFrom: {secretKeyRef: {name: photo-purge, key: urls, optional: true}}
            - name: PHOTO_PURGE_TOKEN
              valueFrom: {secretKeyRef: {name: photo-purge, key: token, optional: true}}
