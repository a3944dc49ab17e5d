apiVersion: mongodbcommunity.mongodb.com/v1
kind: MongoDBCommunity
metadata:
  name: mongodb
spec:
  type: ReplicaSet
  members: 3
  version: 8.0.38
  security:
    authentication:
      modes: [SCRAM]
  users:
    - name: photo
      # The operator puts this name into the path of the URL, from which the pipeline reads its database.
      db: photo_pipeline
      passwordSecretRef: {name: mongodb-password}
      roles:
        - {name: readWrite, db: photo_pipeline}
      scramCredentialsSecretName: mongodb-photo-pipeline
      connectionStringSecretName: mongodb-photo-pipeline
  additionalMongodConfig:
    # A quarter of the container's limit; the rest is for connections and aggregations.
    storage.wiredTiger.engineConfig.cacheSizeGB: 1
  statefulSet:
    spec:
      template:
        metadata:
          labels:
            # Selected by the network policies.
            app.kubernetes.io/name: mongodb
        spec:
          securityContext:
            runAsNonRoot: true
            runAsUser: 2000
            fsGroup: 2000
            seccompProfile: {type: RuntimeDefault}
          affinity:
            podAntiAffinity:
              requiredDuringSchedulingIgnoredDuringExecution:
                - topologyKey: kubernetes.io/hostname
                  labelSelector:
                    matchLabels: {app.kubernetes.io/name: mongodb}
          initContainers:
            - name: mongod-posthook
              securityContext: &restricted
                allowPrivilegeEscalation: false
                capabilities: {drop: [ALL]}
            - name: mongodb-agent-readinessprobe
              securityContext: *restricted
          containers:
            - name: mongod
              env:
                # Needs a newer glibc than that of the operator's default image:
                # docs/operations/containers.md#mongodb-and-the-kernel
                - {name: GLIBC_TUNABLES, value: glibc.pthread.rseq=1}
              resources:
                requests: {cpu: "1", memory: 4Gi}
                limits: {cpu: "2", memory: 4Gi}
              securityContext: *restricted
            - name: mongodb-agent
              resources:
                requests: {cpu: 100m, memory: 256Mi}
                limits: {cpu: "1", memory: 512Mi}
              securityContext: *restricted
      volumeClaimTemplates:
        - metadata:
            name: data-volume
          spec:
            accessModes: [ReadWriteOnce]
            resources:
              requests: {storage: 50Gi}
        - metadata:
            name: logs-volume
          spec:
            accessModes: [ReadWriteOnce]
            resources:
              requests: {storage: 5Gi}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: mongodb
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: mongodb}
