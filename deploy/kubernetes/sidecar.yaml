# An application with the server as a sidecar (Kubernetes 1.29 or newer). Both share a store in a memory-backed volume,
# which survives container restarts and is deleted with the pod. Replace both images, then:
#   kubectl create secret generic app-plasmid --from-literal=tokens="read $(openssl rand -hex 32)"
#   kubectl apply -f deploy/kubernetes/sidecar.yaml
# Prometheus scrapes /metrics on the port "plasmid", with that token as its bearer token.
# To spill, add a volume on disk, and mount it at the same path in both containers.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: app
spec:
  replicas: 1
  selector:
    matchLabels: { app.kubernetes.io/name: app }
  template:
    metadata:
      labels: { app.kubernetes.io/name: app }
    spec:
      # A store belongs to one user, so all containers run as the same one.
      securityContext:
        runAsNonRoot: true
        runAsUser: 1000
        runAsGroup: 1000
        fsGroup: 1000
        seccompProfile: { type: RuntimeDefault }
      initContainers:
        # A sidecar: it is ready before the application starts, and stops after it.
        - name: plasmid
          image: registry.example.com/plasmid:0.11.0 # built from deploy/Dockerfile
          restartPolicy: Always
          args:
            - main
            - --capacity=1GiB
            - --listen=[::]:7420 # IPv4 and IPv6
            - --insecure # unencrypted within the cluster's network; or use --tls-cert and --tls-key
            - --token-file=/etc/plasmid/tokens
            - --log=json
          ports:
            - { name: plasmid, containerPort: 7420 }
          startupProbe:
            httpGet: { path: /readyz, port: plasmid }
            periodSeconds: 1
            failureThreshold: 60
          livenessProbe:
            httpGet: { path: /healthz, port: plasmid }
            timeoutSeconds: 5
          # A page of the store is charged to the container that touches it first, so each limit includes the capacity.
          resources:
            requests: { cpu: 50m, memory: 128Mi }
            limits: { memory: 1536Mi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: shm, mountPath: /dev/shm }
            - { name: tokens, mountPath: /etc/plasmid, readOnly: true }
      containers:
        # Calls Store.open("main").
        - name: app
          image: registry.example.com/app:1.0.0
          resources:
            requests: { cpu: 500m, memory: 1536Mi }
            limits: { memory: 2Gi }
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: { drop: [ALL] }
          volumeMounts:
            - { name: shm, mountPath: /dev/shm }
      volumes:
        - name: shm
          emptyDir: { medium: Memory, sizeLimit: 1280Mi } # the capacity, plus room for the store's tables
        - name: tokens
          secret: { secretName: app-plasmid, defaultMode: 288 } # 0440
