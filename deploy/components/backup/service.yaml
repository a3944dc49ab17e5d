# After a restore, the Service `api` selects no pod until you publish the site. Commands must reach the API before that.
apiVersion: v1
kind: Service
metadata:
  name: api-for-commands
  labels:
    app.kubernetes.io/component: commands
    app.kubernetes.io/part-of: photo-pipeline
spec:
  selector:
    app.kubernetes.io/name: photo-pipeline
    app.kubernetes.io/component: api
  ports:
    - {name: http, port: 80, targetPort: http, appProtocol: http}
