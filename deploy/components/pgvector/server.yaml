apiVersion: v1
kind: Service
metadata:
  name: pgvector
  labels:
    app.kubernetes.io/part-of: photo-pipeline
spec:
  selector:
    app.kubernetes.io/name: pgvector
  ports:
    - {name: postgresql, port: 5432}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pgvector
  labels:
    app.kubernetes.io/name: pgvector
    app.kubernetes.io/part-of: photo-pipeline
spec:
  serviceName: pgvector
  replicas: 1
  selector:
    matchLabels: &server
      app.kubernetes.io/name: pgvector
  template:
    metadata:
      labels: *server
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 999 # the image's user postgres
        runAsGroup: 999
        fsGroup: 999
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: pgvector
          image: pgvector/pgvector:0.8.7-pg18-trixie
          # Do not turn on WAL archiving: the archive would keep the vectors of erased photos.
          args: [postgres, -c, shared_buffers=2GB, -c, maintenance_work_mem=2GB]
          env:
            - name: POSTGRES_PASSWORD
              valueFrom: {secretKeyRef: {name: photo-search, key: password}}
          ports:
            - {name: postgresql, containerPort: 5432}
          # Over TCP, because the image first starts a temporary server on a Unix socket. There is no liveness probe,
          # because a restart would interrupt the recovery after a crash.
          readinessProbe:
            exec: {command: [pg_isready, --quiet, --host=127.0.0.1]}
            periodSeconds: 5
            timeoutSeconds: 5
          resources:
            # The index should fit into the request.
            requests: {cpu: 250m, memory: 4Gi}
            limits: {cpu: "2", memory: 6Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            # Since PostgreSQL 18, the data is in a subfolder for each version.
            - {name: data, mountPath: /var/lib/postgresql}
            - {name: set-up, mountPath: /docker-entrypoint-initdb.d, readOnly: true}
            - {name: socket, mountPath: /var/run/postgresql}
            - {name: shm, mountPath: /dev/shm}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: set-up
          configMap: {name: pgvector}
        - name: socket
          emptyDir: {sizeLimit: 1Mi}
        # A parallel index build puts all of maintenance_work_mem here. It counts as the container's memory.
        - name: shm
          emptyDir: {medium: Memory, sizeLimit: 6Gi}
        - name: tmp
          emptyDir: {sizeLimit: 64Mi}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
