# The secret holds the settings of every process. Callers of account `shop` send the token after the colon.
#
#   kubectl create secret generic reservation-api --from-literal=API_TOKENS=shop:$(openssl rand -hex 32) \
#     --from-literal=DATABASE_URL='...' --from-literal=BOOKING_URL='...' --from-literal=BOOKING_TOKEN='...'
#   kubectl apply -f reservation-api.yaml
#
# The servers refuse a database without a token, because it may be the wrong one. So run this once in a first installation.
# Never put it into an init container or a Job that runs at each rollout, or retries book again on a wrong database.
#
#   kubectl exec deploy/reservation-jobs -- reservation-ctl token create --account staff --role operator
#
# Put your registry before both images, and give each build a tag of its own: only a new tag replaces the pods.
# The first new pod migrates the schema, and the others wait for it.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: reservation-api
spec:
  replicas: 3
  selector: { matchLabels: { app: reservation-api } }
  strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } }
  template:
    metadata:
      labels: { app: reservation-api }
    spec:
      # More than DRAIN_DELAY + SHUTDOWN_GRACE.
      terminationGracePeriodSeconds: 45
      securityContext: { runAsNonRoot: true, runAsUser: 10001, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: api
          image: reservation-api:0.20.0
          ports: [{ name: http, containerPort: 8000 }]
          env:
            - { name: SCHEDULER, value: "off" }
            # The routes to a pod disappear a few seconds after the signal.
            - { name: DRAIN_DELAY, value: 10s }
            - { name: LOG_FORMAT, value: json }
          envFrom: [{ secretRef: { name: reservation-api } }]
          # A migration may take long, and it would begin anew if it were killed.
          startupProbe: { httpGet: { path: /health/live, port: http }, periodSeconds: 5, failureThreshold: 720 }
          livenessProbe: { httpGet: { path: /health/live, port: http }, periodSeconds: 10, failureThreshold: 6 }
          readinessProbe: { httpGet: { path: /health/ready, port: http }, periodSeconds: 2, timeoutSeconds: 6, failureThreshold: 2 }
          resources: { requests: { cpu: 250m, memory: 64Mi }, limits: { memory: 512Mi } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: reservation-jobs
spec:
  replicas: 2
  selector: { matchLabels: { app: reservation-jobs } }
  template:
    metadata:
      labels: { app: reservation-jobs }
    spec:
      terminationGracePeriodSeconds: 30
      securityContext: { runAsNonRoot: true, runAsUser: 10001, seccompProfile: { type: RuntimeDefault } }
      containers:
        - name: jobs
          image: reservation-api:0.20.0
          command: [jobs, --listen, "0.0.0.0:9000"]
          ports: [{ name: health, containerPort: 9000 }]
          env: [{ name: LOG_FORMAT, value: json }]
          envFrom: [{ secretRef: { name: reservation-api } }]
          startupProbe: { httpGet: { path: /health/live, port: health }, periodSeconds: 5, failureThreshold: 720 }
          livenessProbe: { httpGet: { path: /health/live, port: health }, periodSeconds: 10, failureThreshold: 6 }
          resources: { requests: { cpu: 50m, memory: 32Mi }, limits: { memory: 256Mi } }
          securityContext: { allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: { drop: [ALL] } }
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: reservation-api
spec:
  minAvailable: 2
  selector: { matchLabels: { app: reservation-api } }
---
apiVersion: v1
kind: Service
metadata:
  name: reservation-api
spec:
  selector: { app: reservation-api }
  ports: [{ name: http, port: 80, targetPort: http }]
