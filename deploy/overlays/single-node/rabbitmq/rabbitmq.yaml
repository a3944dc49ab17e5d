apiVersion: v1
kind: Service
metadata:
  name: rabbitmq
  labels:
    app.kubernetes.io/name: rabbitmq
    app.kubernetes.io/part-of: photo-pipeline
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: rabbitmq}
  ports:
    - {name: amqp, port: 5672, targetPort: amqp}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: rabbitmq
  labels: &labels
    app.kubernetes.io/name: rabbitmq
    app.kubernetes.io/part-of: photo-pipeline
spec:
  # One: a single-member quorum queue is durable, but not replicated.
  replicas: 1
  serviceName: rabbitmq
  selector:
    matchLabels: {app.kubernetes.io/name: rabbitmq}
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      # Variables that begin with RABBITMQ_ are settings of the server.
      enableServiceLinks: false
      # Stopping takes five seconds for the plugins, and longer for queues under load.
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: rabbitmq
          # Existing volumes have this series. Your overlay chooses a newer one: docs/operations/kubernetes.md#upgrade.
          image: rabbitmq:4.3-management
          env:
            - name: RABBITMQ_DEFAULT_USER
              valueFrom: {secretKeyRef: {name: photo-pipeline, key: rabbitmq-user}}
            - name: RABBITMQ_DEFAULT_PASS
              valueFrom: {secretKeyRef: {name: photo-pipeline, key: rabbitmq-password}}
            # docs/internals/reliability.md#retries-after-a-start-of-rabbitmq
            # The second argument limits the log since RabbitMQ 4.3: see 20-photo-pipeline.conf.
            - name: RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS
              value: >-
                -rabbit dead_letter_worker_publisher_confirm_timeout 5000
                -rabbit quorum_wal_max_size_bytes 67108864
          ports:
            - {name: amqp, containerPort: 5672}
          startupProbe:
            tcpSocket: {port: amqp}
            periodSeconds: 5
            failureThreshold: 60
          readinessProbe:
            tcpSocket: {port: amqp}
            periodSeconds: 10
          livenessProbe:
            tcpSocket: {port: amqp}
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 200m, memory: 512Mi}
            limits: {cpu: "2", memory: 1Gi}
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            # The Erlang cookie is in the parent folder, outside the volume, because fsGroup would make it readable by the
            # group, which Erlang refuses. It is generated at every start: no other node needs it.
            - {name: home, mountPath: /var/lib/rabbitmq}
            - {name: data, mountPath: /var/lib/rabbitmq/mnesia}
            - {name: tmp, mountPath: /tmp}
            - {name: log, mountPath: /var/log/rabbitmq}
            - name: config
              mountPath: /etc/rabbitmq/conf.d/20-photo-pipeline.conf
              subPath: 20-photo-pipeline.conf
              readOnly: true
      volumes:
        - {name: home, emptyDir: {sizeLimit: 64Mi}}
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
        - {name: log, emptyDir: {sizeLimit: 64Mi}}
        - {name: config, configMap: {name: rabbitmq}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 5Gi}
