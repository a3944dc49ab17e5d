apiVersion: apps/v1
kind: Deployment
metadata:
  name: detect
  labels: &role
    app.kubernetes.io/component: detect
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
          args: [--role, detect]
          resources:
            requests: {cpu: 250m, memory: 768Mi}
            limits: {cpu: "2", memory: 2560Mi}
