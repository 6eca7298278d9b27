# Runs three priests, named after their pods: parliament-0, parliament-1 and parliament-2.
#
# Build the image from the Dockerfile and push it to a registry of your cluster. Replace paxon-parliament below, in two
# places, with its name there. Then:
#
#   kubectl create secret generic parliament --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply -f parliament.yaml
#   kubectl exec parliament-0 -- parliament health
#
# Once that ends with 0, delete the line with PARLIAMENT_FOUND below, and apply the file again.
apiVersion: v1
kind: Service
metadata: { name: parliament }
spec:
  clusterIP: None
  # The priests must find each other before any of them can be ready, and a newcomer is ready only once it has a seat.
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
  # This holds for any number of priests. A pod without a seat is not ready and uses the budget up, so no priest with a
  # seat is evicted while the parliament grows or shrinks.
  maxUnavailable: 1
  selector: { matchLabels: { app: parliament, part: priest } }
---
apiVersion: apps/v1
kind: StatefulSet
metadata: { name: parliament }
spec:
  serviceName: parliament
  # Raise it before `parliament roll add`, and lower it after `parliament roll remove`: see docs/ROLL.md.
  replicas: 3
  # The founding needs all priests, so they start together. Nor does a newcomer have to wait until another is ready.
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
# God founds the parliament, and tells newcomers the addresses of the others.
apiVersion: apps/v1
kind: Deployment
metadata: { name: parliament-god }
spec:
  # Each priest must reach every god, so another god needs a Service of its own, and its address in PARLIAMENT_GOD.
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
          args: ["god"]
          env:
            # Delete this line once the parliament is founded.
            - { name: PARLIAMENT_FOUND, value: "parliament-0,parliament-1,parliament-2" }
            - { name: PARLIAMENT_LISTEN, value: "[::]:4700" }
            - { name: PARLIAMENT_SECRET_FILE, value: /secret/secret }
          ports: [{ containerPort: 4700 }]
          livenessProbe: { httpGet: { path: /live, port: 4700 }, periodSeconds: 5 }
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: secret, mountPath: /secret, readOnly: true }
      volumes:
        - { name: secret, secret: { secretName: parliament, defaultMode: 0440 } }
