# Runs three priests, named after their pods, and a daily backup. It needs three nodes, since no two priests share
# one, and prefers different zones.
#
# Build the image from the Dockerfile and push it to a registry of your cluster. Replace paxon-parliament below, in two
# places, with its name there and a tag that never moves, or a restart could be an upgrade.
# Then, with your namespace in place of `default`:
#
#   parliament init $(for n in 0 1 2; do echo parliament-$n=parliament-$n.parliament.default.svc; done)
#   kubectl create secret generic parliament-charter --from-file=charter
#   kubectl apply -f parliament.yaml
#   kubectl wait --for=create --timeout=10m pod/parliament-0   # needs kubectl 1.31
#   kubectl wait --for=jsonpath={.status.phase}=Running --timeout=10m pod/parliament-0
#   kubectl exec parliament-0 -- parliament found
#
# Programs in the cluster connect with what `parliament url --charter charter` prints. After a change to the charter,
# replace the Secret. The pods read its secrets, rights and authorities again without a restart:
#
#   kubectl create secret generic parliament-charter --from-file=charter --dry-run=client -o yaml | kubectl replace -f -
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
# For clients of HTTP. Unlike the Service above, it leads only to pods that are ready.
apiVersion: v1
kind: Service
metadata: { name: parliament-http }
spec:
  selector: { app: parliament, part: priest }
  ports: [{ name: parliament, port: 4701 }]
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
  # Raise it before `parliament roll add`, and lower it after `parliament roll remove`: see docs/operations/ROLL.md.
  replicas: 3
  # The founding needs all priests, so they start together. Nor does a newcomer have to wait until another is ready.
  podManagementPolicy: Parallel
  # With Parallel, a rolling update replaces a pod although another one is down, and the disruption budget has no say:
  # one of three would be left. So delete the pods one by one, each after `parliament health` has ended with 0.
  # Neither `kubectl apply` nor `kubectl rollout restart` replaces a pod.
  updateStrategy: { type: OnDelete }
  selector: { matchLabels: { app: parliament, part: priest } }
  template:
    metadata:
      labels: { app: parliament, part: priest }
      # Otherwise `kubectl exec` and `kubectl logs` take the first container, which may be an injected sidecar.
      annotations: { kubectl.kubernetes.io/default-container: priest }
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
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: topology.kubernetes.io/zone
                labelSelector: { matchLabels: { app: parliament, part: priest } }
      containers:
        - name: priest
          image: paxon-parliament
          imagePullPolicy: IfNotPresent
          args: ["serve", "--dir", "/data"]
          # Add any variable of "parliament serve --help", such as { name: PARLIAMENT_HOLD_LEVEL, value: "10" }.
          env:
            - { name: POD, valueFrom: { fieldRef: { fieldPath: metadata.name } } }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            - { name: PARLIAMENT_HOST, value: "$(POD)=$(POD).parliament.$(NAMESPACE).svc" }
            # The names of both Services, for clients of HTTP that dial one of them and not a pod.
            - {
                name: PARLIAMENT_TLS_NAME,
                value: "parliament,parliament.$(NAMESPACE),parliament.$(NAMESPACE).svc,parliament.$(NAMESPACE).svc.cluster.local,parliament-http,parliament-http.$(NAMESPACE),parliament-http.$(NAMESPACE).svc,parliament-http.$(NAMESPACE).svc.cluster.local",
              }
            - { name: PARLIAMENT_CHARTER, value: /charter }
          # Without requests a pod is the first to be evicted. Raise the memory with the store: see
          # docs/reference/LIMITS.md. There is no limit, since a priest whose processor is throttled misses heartbeats.
          resources: { requests: { cpu: 250m, memory: 512Mi } }
          ports: [{ name: parliament, containerPort: 4701 }]
          livenessProbe:
            { httpGet: { path: /live, port: 4701 }, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /ready, port: 4701 }, periodSeconds: 2 }
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: charter, mountPath: /charter, readOnly: true }
      volumes:
        - { name: charter, secret: { secretName: parliament-charter, defaultMode: 0440 } }
  volumeClaimTemplates:
    - metadata: { name: data }
      spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: { name: parliament-backups }
spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 10Gi } } }
---
# Backs up after the first data, after a restore, and then daily, and keeps the last seven. Most runs find nothing to do.
# One that fails leaves a failed Job, with the reason in the log of its pod.
apiVersion: batch/v1
kind: CronJob
metadata: { name: parliament-backup }
spec:
  schedule: "*/10 * * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 3
      # Without it, a backup that hangs would keep the next one from starting.
      activeDeadlineSeconds: 3600
      template:
        metadata: { labels: { app: parliament, part: backup } }
        spec:
          restartPolicy: Never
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
            - name: backup
              image: paxon-parliament
              imagePullPolicy: IfNotPresent
              args: ["backup", "--to", "/backups", "--keep", "7", "--if-older", "1d"]
              env:
                - { name: PARLIAMENT_CHARTER, value: /charter }
              resources: { requests: { cpu: 100m, memory: 128Mi } }
              securityContext:
                { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
              volumeMounts:
                - { name: backups, mountPath: /backups }
                - { name: charter, mountPath: /charter, readOnly: true }
          volumes:
            - { name: backups, persistentVolumeClaim: { claimName: parliament-backups } }
            - { name: charter, secret: { secretName: parliament-charter, defaultMode: 0440 } }
