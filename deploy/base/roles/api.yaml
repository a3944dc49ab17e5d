apiVersion: apps/v1
kind: Deployment
metadata:
  name: api
  labels: &role
    app.kubernetes.io/component: api
spec:
  replicas: 2
  selector:
    matchLabels: *role
  template:
    metadata:
      labels: *role
    spec:
      containers:
        - name: photo-pipeline
          args: [--role, api]
          env:
            # One for each CPU of the limit, with 512Mi each.
            - {name: PHOTO_API_PROCESSES, value: "2"}
          resources:
            requests: {cpu: 250m, memory: 384Mi}
            limits: {cpu: "2", memory: 1Gi}
