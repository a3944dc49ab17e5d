# Common to all roles; the files in roles/ have the differences.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: every-role
  labels:
    app.kubernetes.io/name: photo-pipeline
spec:
  revisionHistoryLimit: 5
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: photo-pipeline
  template:
    metadata:
      labels:
        app.kubernetes.io/name: photo-pipeline
    spec:
      # No role uses the Kubernetes API.
      automountServiceAccountToken: false
      # Kubernetes would add variables such as PHOTO_…_SERVICE_HOST, and an unknown PHOTO_… variable is an error.
      enableServiceLinks: false
      # PHOTO_SHUTDOWN_GRACE_S (30) to finish photos, and time to cancel the consumer and close connections.
      terminationGracePeriodSeconds: 45
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        # Otherwise Kubernetes changes the owner of all photos at every start of a pod.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Only preferred, so that a cluster with fewer nodes than replicas runs them too.
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: &pods
            matchLabels:
              app.kubernetes.io/name: photo-pipeline
          matchLabelKeys: &keys [app.kubernetes.io/component, pod-template-hash]
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector: *pods
          matchLabelKeys: *keys
      containers:
        - name: photo-pipeline
          image: photo-pipeline # kustomization.yaml sets it
          imagePullPolicy: IfNotPresent
          envFrom:
            - configMapRef: {name: photo-pipeline}
          env:
            - {name: PHOTO_AMQP_URL_FILE, value: /run/secrets/photo-pipeline/amqp-url}
            - {name: PHOTO_MONGO_URL_FILE, value: /run/secrets/photo-pipeline/mongo-url}
            # Without it, the service keeps a random secret in its database.
            - name: PHOTO_SIGNING_SECRETS
              valueFrom: {secretKeyRef: {name: photo-signing, key: secrets, optional: true}}
          ports:
            - {name: health, containerPort: 9000}
          # The port opens one or two seconds after the start, later on a busy node. Startup and liveness probes do
          # not check RabbitMQ or MongoDB, because a restart would not help when these are unavailable.
          startupProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /healthz, port: health}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 6
          # The checks take at most 2 s.
          readinessProbe:
            httpGet: {path: /readyz, port: health}
            periodSeconds: 5
            timeoutSeconds: 3
            failureThreshold: 2
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            # Readiness checks that the role can write here.
            - {name: photos, mountPath: /var/lib/photo-pipeline/photos}
            - {name: tmp, mountPath: /tmp}
            - {name: secrets, mountPath: /run/secrets/photo-pipeline, readOnly: true}
      volumes:
        - name: photos
          persistentVolumeClaim: {claimName: photos}
        - name: tmp
          emptyDir: {sizeLimit: 256Mi}
        - name: secrets
          projected:
            defaultMode: 0440
            sources:
              - secret:
                  name: photo-pipeline
                  items:
                    - {key: amqp-url, path: amqp-url}
                    - {key: mongo-url, path: mongo-url}
