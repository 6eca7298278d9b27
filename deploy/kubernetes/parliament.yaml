# Runs three priests, named after their pods: parliament-0, parliament-1 and parliament-2.
#
# Build the image from the Dockerfile and push it to a registry of your cluster. Replace paxon-parliament below, in two
# places, with its name there. Then:
#
#   kubectl create secret generic parliament --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply -f parliament.yaml
#   kubectl exec parliament-0 -- parliament health
apiVersion: v1
kind: Service
metadata: { name: parliament }
spec:
  clusterIP: None
  # The priests must find each other before any of them can be ready.
  publishNotReadyAddresses: true
  selector: { app: parliament, part: priest }
  ports: [{ name: parliament, port: 4701 }]
---
apiVersion: v1
kind: Service
metadata: { name: parliament-god }
spec:
  selector: { app: parliament, part: god }
  ports: [{ name: god, port: 4700 }]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: { name: parliament }
spec:
  maxUnavailable: 1
  selector: { matchLabels: { app: parliament, part: priest } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: parliament }
spec:
  serviceName: parliament
  replicas: 3
  # The founding needs all priests, so they start together.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update replaces a pod although another one is down, and the disruption budget has no say:
  # one of three would be left. So delete the pods one by one, each after `parliament health` has ended with 0.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: parliament, part: priest } }
  template:
    metadata: { labels: { app: parliament, part: priest } }
    spec:
      terminationGracePeriodSeconds: 5
      # Kubernetes would add variables named after the services. The program would read PARLIAMENT_… as settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        {
          runAsUser: 1000,
          runAsGroup: 1000,
          fsGroup: 1000,
          runAsNonRoot: true,
          seccompProfile: { type: RuntimeDefault },
        }
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: { matchLabels: { app: parliament, part: priest } }
      containers:
        - name: priest
          image: paxon-parliament
          args: ["priest"]
          env:
            - { name: PARLIAMENT_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: PARLIAMENT_GOD, value: "ws://parliament-god:4700" }
            - { name: PARLIAMENT_DIR, value: /data }
            - { name: PARLIAMENT_LISTEN, value: "[::]:4701" }
            - { name: PARLIAMENT_ADVERTISE, value: "ws://$(PARLIAMENT_NAME).parliament:4701" }
            - { name: PARLIAMENT_SECRET_FILE, value: /secret/secret }
            # For commands inside the pod.
            - { name: PARLIAMENT_AT, value: "ws://127.0.0.1:4701" }
          ports: [{ name: parliament, containerPort: 4701 }]
          livenessProbe:
            { httpGet: { path: /live, port: 4701 }, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /ready, port: 4701 }, periodSeconds: 2 }
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - { name: secret, secret: { secretName: parliament, defaultMode: 0440 } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
# God is needed for the founding, for the commands `absent` and `present`, and by a priest that has lost its folder.
apiVersion: apps/v1
kind: Deployment
metadata: { name: parliament-god }
spec:
  replicas: 1
  strategy: { type: Recreate }
  selector: { matchLabels: { app: parliament, part: god } }
  template:
    metadata: { labels: { app: parliament, part: god } }
    spec:
      enableServiceLinks: false
      automountServiceAccountToken: false
      securityContext:
        {
          runAsUser: 1000,
          runAsGroup: 1000,
          fsGroup: 1000,
          runAsNonRoot: true,
          seccompProfile: { type: RuntimeDefault },
        }
      containers:
        - name: god
          image: paxon-parliament
          args: ["god", "--found", "parliament-0,parliament-1,parliament-2"]
          env:
            - { name: PARLIAMENT_LISTEN, value: "[::]:4700" }
            - { name: PARLIAMENT_SECRET_FILE, value: /secret/secret }
          ports: [{ containerPort: 4700 }]
          livenessProbe: { httpGet: { path: /live, port: 4700 }, periodSeconds: 5 }
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts: [{ name: secret, mountPath: /secret, readOnly: true }]
      volumes:
        - { name: secret, secret: { secretName: parliament, defaultMode: 0440 } }
