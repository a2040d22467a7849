# Three nodes with TLS and a password. They need the image and the secret `raftkv`: kubernetes.md has the commands
# for those, and for scaling, upgrades and backups.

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
  replicas: 3 # drain nodes before you lower it
  podManagementPolicy: Parallel # the first node serves when the others are there
  selector: {matchLabels: {app: raftkv}}
  template:
    metadata:
      labels: {app: raftkv}
    spec:
      # SIGTERM does what a preStop would have to: the node hands over what it leads, and sends its
      # clients there. That takes up to 10 seconds.
      terminationGracePeriodSeconds: 30
      enableServiceLinks: false # their variables would begin with RAFTKV_, as those of flags do
      affinity:
        podAntiAffinity:
          preferredDuringSchedulingIgnoredDuringExecution: # a laptop has only one machine
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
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
          image: raftkv:local
          imagePullPolicy: IfNotPresent
          env:
            - name: NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - name: NAMESPACE
              valueFrom: {fieldRef: {fieldPath: metadata.namespace}}
            - {name: DOMAIN, value: raftkv.$(NAMESPACE).svc}
            - {name: HOST, value: $(NAME).$(DOMAIN)}
            # For the node, and for the commands of kubectl exec:
            - {name: RAFTKV_ADDR, value: "$(HOST):8001"}
            - {name: RAFTKV_TLS_CA, value: /run/raftkv/ca.crt}
            - {name: RAFTKV_PASSWORD_FILE, value: /run/raftkv/password}
          args:
            - serve
            # raftkv-0 begins a cluster only if the other two answer that they have none. Further pods join.
            - --bootstrap
            - --join=raftkv-0.$(DOMAIN):9001,raftkv-1.$(DOMAIN):9001,raftkv-2.$(DOMAIN):9001
            - --id=$(NAME)
            - --data=/data/node
            - --listen=0.0.0.0
            - --redis=$(HOST):7001
            - --standalone-addr=$(HOST):6001
            - --http=$(HOST):8001
            - --peer=$(HOST):9001
            - --tls-cert=/run/raftkv/node.crt
            - --tls-key=/run/raftkv/node.key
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
            requests: {cpu: 250m, memory: 512Mi} # fits a laptop; in production request a processor and the whole limit
            limits: {memory: 2Gi} # keys may take half; beyond that writes get OOM
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /data}
            - {name: secret, mountPath: /run/raftkv, readOnly: true}
      volumes:
        - name: secret
          secret: {secretName: raftkv, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 20Gi}}
