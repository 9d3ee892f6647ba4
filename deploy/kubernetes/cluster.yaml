# A cluster of three nodes and its directory. Replace the image of the nodes, then:
#   kubectl create secret generic plasmid --from-literal=directory-password=$(openssl rand -hex 32) \
#     --from-literal=tokens="$(printf 'write %s\nnode %s' $(openssl rand -hex 32) $(openssl rand -hex 32))"
#   kubectl apply -f deploy/kubernetes/cluster.yaml
# HTTP clients reach a node at http://plasmid-0.plasmid:7420. To use a node's store directly, add your application's
# container to the pod, as in sidecar.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: plasmid
spec:
  serviceName: plasmid
  replicas: 3
  selector:
    matchLabels: { app.kubernetes.io/name: plasmid }
  template:
    metadata:
      labels: { app.kubernetes.io/name: plasmid }
    spec:
      # Covers the drain and --shutdown-timeout.
      terminationGracePeriodSeconds: 300
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: plasmid
          image: registry.example.com/plasmid:0.11.0 # built from deploy/Dockerfile
          args:
            - features
            - --capacity=1GiB
            - --listen=[::]:7420 # IPv4 and IPv6
            # Unlike the pod's DNS name, its address is never stale. With TLS, advertise the name in the certificate.
            - --advertise=$(POD_IP):7420
            - --allow-host=$(POD_NAME).plasmid
            - --insecure # unencrypted within the cluster's network; or use --tls-cert and --tls-key
            - --token-file=/etc/plasmid/tokens
            - --log=json
          env:
            - name: POD_IP
              valueFrom: { fieldRef: { fieldPath: status.podIP } }
            - name: POD_NAME
              valueFrom: { fieldRef: { fieldPath: metadata.name } }
            - name: DIRECTORY_PASSWORD
              valueFrom: { secretKeyRef: { name: plasmid, key: directory-password } }
            - name: PLASMID_CLUSTER
              value: redis://default:$(DIRECTORY_PASSWORD)@plasmid-directory/0
          ports:
            - { name: plasmid, containerPort: 7420 }
          startupProbe:
            httpGet: { path: /healthz, port: plasmid }
            periodSeconds: 1
            failureThreshold: 60
          readinessProbe:
            httpGet: { path: /readyz, port: plasmid }
            periodSeconds: 5
            timeoutSeconds: 5
          livenessProbe:
            httpGet: { path: /healthz, port: plasmid }
            timeoutSeconds: 5
          # The store is deleted with the pod, so hand its objects over to the other nodes first.
          lifecycle:
            preStop:
              exec:
                command: [/usr/local/bin/plasmid, drain, --timeout=280s]
          # The store counts towards the memory limit.
          resources:
            requests: { cpu: 250m, memory: 1536Mi }
            limits: { memory: 1536Mi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: shm, mountPath: /dev/shm }
            - { name: tmp, mountPath: /tmp } # with --workers, for task modules from other nodes
            - { name: tokens, mountPath: /etc/plasmid, readOnly: true }
      volumes:
        - name: shm
          emptyDir: { medium: Memory, sizeLimit: 1280Mi } # the capacity, plus room for the store's tables
        - name: tmp
          emptyDir: {}
        - name: tokens
          secret:
            secretName: plasmid
            defaultMode: 288 # 0440
            items: [{ key: tokens, path: tokens }]
---
apiVersion: v1
kind: Service
metadata:
  name: plasmid
spec:
  clusterIP: None
  # A draining node is not ready, but still serves its objects.
  publishNotReadyAddresses: true
  selector: { app.kubernetes.io/name: plasmid }
  ports:
    - { name: plasmid, port: 7420, targetPort: plasmid }
---
# Evict one node at a time, so that the others can take its objects.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: plasmid
spec:
  maxUnavailable: 1
  selector:
    matchLabels: { app.kubernetes.io/name: plasmid }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: plasmid-directory
spec:
  replicas: 1
  # Two directories at once would split the cluster.
  strategy: { type: Recreate }
  selector:
    matchLabels: { app.kubernetes.io/name: plasmid-directory }
  template:
    metadata:
      labels: { app.kubernetes.io/name: plasmid-directory }
    spec:
      securityContext:
        runAsNonRoot: true
        runAsUser: 999
        runAsGroup: 999
        seccompProfile: { type: RuntimeDefault }
      containers:
        - name: valkey
          image: valkey/valkey:9.1
          # Nodes write their entries again, so nothing has to be saved.
          command: [valkey-server, --save, "", --appendonly, "no", --requirepass, $(DIRECTORY_PASSWORD)]
          env:
            - name: DIRECTORY_PASSWORD
              valueFrom: { secretKeyRef: { name: plasmid, key: directory-password } }
          ports:
            - { name: valkey, containerPort: 6379 }
          readinessProbe:
            tcpSocket: { port: valkey }
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 512Mi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
---
apiVersion: v1
kind: Service
metadata:
  name: plasmid-directory
spec:
  selector: { app.kubernetes.io/name: plasmid-directory }
  ports:
    - { name: valkey, port: 6379, targetPort: valkey }
