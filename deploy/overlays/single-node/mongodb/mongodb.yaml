apiVersion: v1
kind: Service
metadata:
  name: mongodb
  labels:
    app.kubernetes.io/name: mongodb
    app.kubernetes.io/part-of: photo-pipeline
spec:
  clusterIP: None
  # DNS must resolve the member before it is ready, because it becomes primary under its name.
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: mongodb}
  ports:
    - {name: mongodb, port: 27017, targetPort: mongodb}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: mongodb
  labels: &labels
    app.kubernetes.io/name: mongodb
    app.kubernetes.io/part-of: photo-pipeline
spec:
  replicas: 1
  serviceName: mongodb
  selector:
    matchLabels: {app.kubernetes.io/name: mongodb}
  template:
    metadata:
      labels: *labels
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      initContainers:
        # A replica set with users needs a key file that only its owner can read; the files of a Secret are also
        # readable by the group. With a single member the key can be generated at every start.
        - name: key
          image: mongo:8.0
          command: [sh, -c, "umask 077 && head -c 700 /dev/urandom | base64 -w 0 > /run/key/key"]
          resources:
            requests: {cpu: 10m, memory: 16Mi}
            limits: {cpu: 100m, memory: 64Mi}
          securityContext: &restricted
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: key, mountPath: /run/key}
      containers:
        - name: mongodb
          image: mongo:8.0
          args:
            - mongod
            - --bind_ip_all
            - --replSet=rs0
            - --keyFile=/run/key/key
            # A quarter of the container's limit; the rest is for connections and aggregations.
            - --wiredTigerCacheSizeGB=0.25
          env:
            # docs/operations/containers.md#mongodb-and-the-kernel
            - {name: GLIBC_TUNABLES, value: glibc.pthread.rseq=1}
            - {name: MONGO_INITDB_ROOT_USERNAME, value: root}
            - name: MONGO_INITDB_ROOT_PASSWORD
              valueFrom: {secretKeyRef: {name: photo-pipeline, key: mongodb-root-password}}
            - name: PHOTO_PIPELINE_PASSWORD
              valueFrom: {secretKeyRef: {name: photo-pipeline, key: mongodb-password}}
          ports:
            - {name: mongodb, containerPort: 27017}
          startupProbe:
            exec:
              command: [mongosh, --quiet, --norc, --file, /init/replica-set.js]
            periodSeconds: 5
            timeoutSeconds: 20
            failureThreshold: 60
          readinessProbe:
            tcpSocket: {port: mongodb}
            periodSeconds: 10
          livenessProbe:
            tcpSocket: {port: mongodb}
            periodSeconds: 30
            timeoutSeconds: 10
            failureThreshold: 6
          resources:
            requests: {cpu: 200m, memory: 512Mi}
            limits: {cpu: "2", memory: 1Gi}
          securityContext: *restricted
          volumeMounts:
            - {name: data, mountPath: /data/db}
            - {name: configdb, mountPath: /data/configdb}
            - {name: tmp, mountPath: /tmp}
            - {name: key, mountPath: /run/key, readOnly: true}
            - {name: scripts, mountPath: /init/replica-set.js, subPath: replica-set.js, readOnly: true}
            - name: scripts
              mountPath: /docker-entrypoint-initdb.d/create-user.js
              subPath: create-user.js
              readOnly: true
      volumes:
        - {name: configdb, emptyDir: {sizeLimit: 16Mi}}
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
        - {name: key, emptyDir: {medium: Memory, sizeLimit: 1Mi}}
        - {name: scripts, configMap: {name: mongodb}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 5Gi}
