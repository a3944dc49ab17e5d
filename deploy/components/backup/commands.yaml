apiVersion: apps/v1
kind: Deployment
metadata:
  name: commands
spec:
  template:
    spec:
      containers:
        - name: photo-pipeline
          env:
            - {name: PHOTO_URL, value: "http://api-for-commands"}
