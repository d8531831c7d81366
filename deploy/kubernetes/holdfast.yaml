# A three-member cluster with TLS for clients and peers, in kubectl's current namespace; the names below assume
# "default". Build the image from deploy/Dockerfile, push it to your registry, and set "image" below.
# The cluster needs three nodes. To try it on fewer, delete "affinity".
#
# First create one secret with certificates that name each member and the service:
#
#   holdfast cert tls --hosts "holdfast,holdfast.default,holdfast.default.svc,holdfast.default.svc.cluster.local,holdfast-0.holdfast-members.default.svc.cluster.local,holdfast-1.holdfast-members.default.svc.cluster.local,holdfast-2.holdfast-members.default.svc.cluster.local,localhost,127.0.0.1"
#   kubectl create secret generic holdfast-tls --from-file=tls/ca.crt --from-file=tls/server.crt --from-file=tls/server.key --from-file=tls/peer.crt --from-file=tls/peer.key
#   kubectl apply --filename deploy/kubernetes/holdfast.yaml
#
# Clients connect to https://holdfast:2379 with tls/ca.crt, tls/client.crt and tls/client.key.
apiVersion: v1
kind: Service
metadata:
  name: holdfast
  labels: &labels {app.kubernetes.io/name: holdfast}
spec:
  selector: *labels
  ports:
    - {name: client, port: 2379}
---
# A headless service: each member gets a DNS name, at which its peers reach it even before it is ready.
apiVersion: v1
kind: Service
metadata:
  name: holdfast-members
  labels: &labels {app.kubernetes.io/name: holdfast}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: *labels
  ports:
    - {name: client, port: 2379}
    - {name: peer, port: 2380}
    - {name: metrics, port: 2381}
---
# Nodes are drained one at a time, and only while the other members are ready: a quorum is two of three.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: holdfast
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: holdfast}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: holdfast
  labels: &labels {app.kubernetes.io/name: holdfast}
spec:
  serviceName: holdfast-members
  replicas: 3
  podManagementPolicy: Parallel # no member of a new cluster becomes ready until all members run
  selector:
    matchLabels: *labels
  template:
    metadata:
      labels: *labels
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "2381"}
    spec:
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # Two members on one node would fail together and lose the quorum, so a pod without a node of its own stays Pending.
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector:
                matchLabels: *labels
      containers:
        - name: holdfast
          image: holdfast
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          ports:
            - {name: client, containerPort: 2379}
            - {name: peer, containerPort: 2380}
            - {name: metrics, containerPort: 2381}
          env:
            - name: ETCD_NAME
              valueFrom:
                fieldRef: {fieldPath: metadata.name}
            - {name: ETCD_DATA_DIR, value: /var/lib/holdfast/data}
            - {name: ETCD_INITIAL_CLUSTER_TOKEN, value: holdfast}
            # Change this to "existing" once the cluster is running, so that pods with empty volumes never bootstrap a second cluster.
            - {name: ETCD_INITIAL_CLUSTER_STATE, value: new}
            - name: ETCD_INITIAL_CLUSTER
              value: "holdfast-0=https://holdfast-0.holdfast-members.default.svc.cluster.local:2380,\
                holdfast-1=https://holdfast-1.holdfast-members.default.svc.cluster.local:2380,\
                holdfast-2=https://holdfast-2.holdfast-members.default.svc.cluster.local:2380"
            # Older history is discarded for good. Without a retention, old values fill the quota, and writes stop.
            - {name: ETCD_AUTO_COMPACTION_RETENTION, value: 24h}
            - {name: ETCD_LISTEN_PEER_URLS, value: "https://0.0.0.0:2380"}
            - {name: ETCD_INITIAL_ADVERTISE_PEER_URLS, value: "https://$(ETCD_NAME).holdfast-members.default.svc.cluster.local:2380"}
            - {name: ETCD_LISTEN_CLIENT_URLS, value: "https://0.0.0.0:2379"}
            - {name: ETCD_ADVERTISE_CLIENT_URLS, value: "https://$(ETCD_NAME).holdfast-members.default.svc.cluster.local:2379"}
            - {name: ETCD_LISTEN_METRICS_URLS, value: "http://0.0.0.0:2381"}
            - {name: ETCD_CERT_FILE, value: /etc/holdfast/tls/server.crt}
            - {name: ETCD_KEY_FILE, value: /etc/holdfast/tls/server.key}
            - {name: ETCD_TRUSTED_CA_FILE, value: /etc/holdfast/tls/ca.crt}
            - {name: ETCD_CLIENT_CERT_AUTH, value: "true"}
            - {name: ETCD_PEER_CERT_FILE, value: /etc/holdfast/tls/peer.crt}
            - {name: ETCD_PEER_KEY_FILE, value: /etc/holdfast/tls/peer.key}
            - {name: ETCD_PEER_TRUSTED_CA_FILE, value: /etc/holdfast/tls/ca.crt}
            - {name: ETCD_PEER_CLIENT_CERT_AUTH, value: "true"}
          # A terminating member keeps serving until the service stops routing clients to it (Kubernetes 1.30 and later).
          lifecycle:
            preStop: {sleep: {seconds: 5}}
          # Probes on the metrics port need no certificate. A member that is waiting for a quorum is live but not ready.
          startupProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 5
            failureThreshold: 120
          livenessProbe:
            httpGet: {path: /livez, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 6
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 5
            timeoutSeconds: 6
          resources:
            # Memory: at least 1.75 × quota + 256 MiB; --quota-backend-bytes is 2 GiB. Keep the request equal to the limit:
            # all members grow together, and a node under memory pressure evicts the pods that exceed their requests.
            requests: {cpu: 500m, memory: 4Gi}
            limits: {memory: 4Gi}
          volumeMounts:
            - {name: data, mountPath: /var/lib/holdfast}
            - {name: tls, mountPath: /etc/holdfast/tls, readOnly: true}
      volumes:
        - name: tls
          secret: {secretName: holdfast-tls, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 10Gi} # at least 4 × quota + 1 GiB
