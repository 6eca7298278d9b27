# parliament.yaml with TLS, and with the chamber page for browsers outside of the cluster. See docs/TLS.md.
#
# Replace paxon-parliament below, in two places, with the name of your image, and parliament.example.org everywhere with
# a domain of yours. Then, with your namespace in place of `default`:
#
#   deploy/make-certificates.sh tls pods '*.parliament.default.svc' parliament.default.svc parliament-god '*.parliament.example.org'
#   kubectl create secret generic parliament-tls --from-file=tls/pods
#   kubectl create secret generic parliament --from-literal=secret="$(openssl rand -hex 32)"
#   kubectl apply -f parliament-tls.yaml
#
# Let god, parliament-0, parliament-1 and parliament-2 in your domain lead to the load balancers at the end of this
# file. The priests advertise these names to clients, so `parliament health` needs them too:
#
#   kubectl exec parliament-0 -- parliament health
#
# Once that ends with 0, delete the line with PARLIAMENT_FOUND below, and apply the file again.
#
# Programs in the cluster can begin at wss://parliament.default.svc:4701. The chamber page is at
# https://god.parliament.example.org:4700, for browsers that trust tls/ca.crt.
#
# To renew the certificate, repeat the first command and this one. No pod has to restart.
#
#   kubectl create secret generic parliament-tls --from-file=tls/pods --dry-run=client -o yaml | kubectl apply -f -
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
            - { name: PARLIAMENT_GOD, value: "wss://parliament-god:4700" }
            - { name: PARLIAMENT_DIR, value: /data }
            - { name: PARLIAMENT_LISTEN, value: "[::]:4701" }
            - { name: NAMESPACE, valueFrom: { fieldRef: { fieldPath: metadata.namespace } } }
            # The priest itself turns these into wss://, once plain connections are not allowed. The first has the
            # namespace, because no client accepts a certificate for *.parliament.
            - { name: PARLIAMENT_ADVERTISE, value: "ws://$(PARLIAMENT_NAME).parliament.$(NAMESPACE).svc:4701" }
            - { name: PARLIAMENT_ADVERTISE_CITIZENS, value: "ws://$(PARLIAMENT_NAME).parliament.example.org:4701" }
            - { name: PARLIAMENT_SECRET_FILE, value: /secret/secret }
            - { name: PARLIAMENT_TLS_CERT, value: /tls/tls.crt }
            - { name: PARLIAMENT_TLS_KEY, value: /tls/tls.key }
            - { name: PARLIAMENT_TLS_CA, value: /tls/ca.crt }
            # "true" while a running parliament changes to TLS.
            - { name: PARLIAMENT_ALLOW_PLAIN, value: "false" }
            - { name: PARLIAMENT_ALLOW_ORIGIN, value: "https://god.parliament.example.org:4700" }
            # For commands inside the pod.
            - { name: PARLIAMENT_AT, value: "wss://127.0.0.1:4701" }
          ports: [{ name: parliament, containerPort: 4701 }]
          livenessProbe:
            { httpGet: { path: /live, port: 4701 }, periodSeconds: 5, timeoutSeconds: 5, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /ready, port: 4701 }, periodSeconds: 2 }
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: data, mountPath: /data }
            - { name: secret, mountPath: /secret, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - { name: secret, secret: { secretName: parliament, defaultMode: 0440 } }
        - { name: tls, secret: { secretName: parliament-tls, defaultMode: 0440 } }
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
            - { name: PARLIAMENT_TLS_CERT, value: /tls/tls.crt }
            - { name: PARLIAMENT_TLS_KEY, value: /tls/tls.key }
            - { name: PARLIAMENT_TLS_CA, value: /tls/ca.crt }
            # "true" while a running parliament changes to TLS.
            - { name: PARLIAMENT_ALLOW_PLAIN, value: "false" }
            - { name: PARLIAMENT_CHAMBER, value: "https://god.parliament.example.org:4700" }
          ports: [{ containerPort: 4700 }]
          livenessProbe: { httpGet: { path: /live, port: 4700 }, periodSeconds: 5 }
          securityContext:
            { readOnlyRootFilesystem: true, allowPrivilegeEscalation: false, capabilities: { drop: [ALL] } }
          volumeMounts:
            - { name: secret, mountPath: /secret, readOnly: true }
            - { name: tls, mountPath: /tls, readOnly: true }
      volumes:
        - { name: secret, secret: { secretName: parliament, defaultMode: 0440 } }
        - { name: tls, secret: { secretName: parliament-tls, defaultMode: 0440 } }
---
# The page asks each priest itself, so each needs an address of its own: add a Service with each newcomer. These let in
# only private networks. Your cloud may need an annotation to give them private addresses.
apiVersion: v1
kind: Service
metadata: { name: parliament-god-outside }
spec:
  type: LoadBalancer
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  selector: { app: parliament, part: god }
  ports: [{ port: 4700 }]
---
apiVersion: v1
kind: Service
metadata: { name: parliament-0-outside }
spec:
  type: LoadBalancer
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: parliament-0 }
  ports: [{ port: 4701 }]
---
apiVersion: v1
kind: Service
metadata: { name: parliament-1-outside }
spec:
  type: LoadBalancer
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: parliament-1 }
  ports: [{ port: 4701 }]
---
apiVersion: v1
kind: Service
metadata: { name: parliament-2-outside }
spec:
  type: LoadBalancer
  loadBalancerSourceRanges: [10.0.0.0/8, 172.16.0.0/12, 192.168.0.0/16]
  publishNotReadyAddresses: true
  selector: { statefulset.kubernetes.io/pod-name: parliament-2 }
  ports: [{ port: 4701 }]
