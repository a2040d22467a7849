# Three nodes on three machines. Make the secret first, with names of this namespace, `default`:
#
#   raftkv cert raftkv-0.raftkv.default.svc,raftkv-1.raftkv.default.svc,raftkv-2.raftkv.default.svc,raftkv.default.svc,raftkv-ready.default.svc
#   kubectl create secret generic raftkv --from-literal=password=change-me --from-file=ca.crt=certs/ca.crt \
#     --from-file=node.crt=certs/raftkv-0.raftkv.default.svc.crt --from-file=node.key=certs/raftkv-0.raftkv.default.svc.key
#   kubectl apply -f kubernetes.yaml
#
# Applications connect to raftkv-ready.default.svc, with TLS and the password: at port 6001 as to one Redis
# server, or at port 7001 as to a cluster.

apiVersion: v1
kind: ConfigMap
metadata:
  name: raftkv
data:
  # One file a node. When the cluster runs, replace the settings of raftkv-0 by a `join` of the other
  # two: if its volume is lost it then gets its data from them, and begins no second cluster.
  raftkv-0.yaml: |
    bootstrap: true
    initial-nodes: 3
  raftkv-1.yaml: |
    join: [raftkv-0.raftkv.default.svc:9001, raftkv-2.raftkv.default.svc:9001]
  raftkv-2.yaml: |
    join: [raftkv-0.raftkv.default.svc:9001, raftkv-1.raftkv.default.svc:9001]
---
apiVersion: v1
kind: Service
metadata:
  name: raftkv
spec:
  clusterIP: None # each node has a name, by which clients and other nodes reach it
  publishNotReadyAddresses: true # nodes must find each other before they can serve
  selector: {app: raftkv}
  ports:
    - {name: redis, port: 7001}
    - {name: standalone, port: 6001}
    - {name: http, port: 8001}
    - {name: peer, port: 9001}
---
apiVersion: v1
kind: Service
metadata:
  name: raftkv-ready
spec: # for applications: it leads only to nodes that are ready
  selector: {app: raftkv}
  ports:
    - {name: redis, port: 7001}
    - {name: standalone, port: 6001}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: raftkv
spec:
  maxUnavailable: 1
  selector: {matchLabels: {app: raftkv}}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: raftkv
spec:
  serviceName: raftkv
  replicas: 3
  podManagementPolicy: Parallel # the first node serves when the others are there
  selector: {matchLabels: {app: raftkv}}
  template:
    metadata:
      labels: {app: raftkv}
    spec:
      # SIGTERM does what a preStop would have to: the node hands over what it leads, and sends its
      # clients there. That takes up to 10 seconds.
      terminationGracePeriodSeconds: 30
      affinity:
        podAntiAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
            - topologyKey: kubernetes.io/hostname
              labelSelector: {matchLabels: {app: raftkv}}
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway # machines may have no zones
          labelSelector: {matchLabels: {app: raftkv}}
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        runAsGroup: 10001
        fsGroup: 10001
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: raftkv
          image: raftkv
          env:
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: HOST
              value: $(NAME).raftkv.default.svc
          args:
            - serve
            - --config=/etc/raftkv/$(NAME).yaml
            - --id=$(NAME)
            - --data=/data/node
            - --listen=0.0.0.0
            - --max-memory=1300mb # two thirds of the container's limit
            - --redis=$(HOST):7001
            - --standalone-addr=$(HOST):6001
            - --http=$(HOST):8001
            - --peer=$(HOST):9001
            - --password-file=/run/raftkv/password
            - --tls-cert=/run/raftkv/node.crt
            - --tls-key=/run/raftkv/node.key
            - --tls-ca=/run/raftkv/ca.crt
          ports:
            - {name: redis, containerPort: 7001}
            - {name: standalone, containerPort: 6001}
            - {name: http, containerPort: 8001}
            - {name: peer, containerPort: 9001}
          startupProbe: # a node that reads a long log takes its time
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 300
          livenessProbe:
            httpGet: {path: /healthz, port: http, scheme: HTTPS}
            timeoutSeconds: 5
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: http, scheme: HTTPS}
            periodSeconds: 2
            timeoutSeconds: 3
          resources:
            requests: {cpu: "1", memory: 2Gi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: settings, mountPath: /etc/raftkv, readOnly: true}
            - {name: secret, mountPath: /run/raftkv, readOnly: true}
      volumes:
        - name: settings
          configMap: {name: raftkv}
        - name: secret
          secret: {secretName: raftkv, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 20Gi}}
