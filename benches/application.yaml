apiVersion: apps/v1
kind: Deployment
metadata:
  name: app-NUMBER
  namespace: shop
  labels:
    app.kubernetes.io/name: app-NUMBER
    app.kubernetes.io/part-of: shop
spec:
  replicas: 3
  selector:
    matchLabels:
      app.kubernetes.io/name: app-NUMBER
  template:
    metadata:
      labels:
        app.kubernetes.io/name: app-NUMBER
      annotations:
        prometheus.io/scrape: "true"
    spec:
      serviceAccountName: app-NUMBER
      containers:
      - name: app
        image: registry.example.com/shop/app:1.NUMBER.0
        args: [--port=8080, --log-level=info]
        ports:
        - name: http
          containerPort: 8080
        env:
        - name: DATABASE_HOST
          value: db.team.svc
        - name: DATABASE_PASSWORD
          valueFrom:
            secretKeyRef:
              name: app-NUMBER
              key: password
        resources:
          requests:
            cpu: 100m
            memory: 128Mi
          limits:
            memory: 256Mi
        readinessProbe:
          httpGet:
            path: /ready
            port: http
        volumeMounts:
        - name: config
          mountPath: /etc/app
      volumes:
      - name: config
        configMap:
          name: app-NUMBER
---
apiVersion: v1
kind: Service
metadata:
  name: app-NUMBER
  namespace: shop
spec:
  selector:
    app.kubernetes.io/name: app-NUMBER
  ports:
  - name: http
    port: 80
    targetPort: http
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: app-NUMBER
  namespace: shop
data:
  app.properties: |
    cache.size=1000
    queue.name=orders-NUMBER
---
