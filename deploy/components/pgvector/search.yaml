apiVersion: apps/v1
kind: Deployment
metadata:
  name: search
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          env:
            - {name: PHOTO_SEARCH_URL_FILE, value: /run/secrets/photo-search/url}
          volumeMounts:
            - {name: search, mountPath: /run/secrets/photo-search, readOnly: true}
      volumes:
        - name: search
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: photo-search
                  items:
                    - {key: url, path: url}
