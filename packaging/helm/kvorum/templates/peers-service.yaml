apiVersion: v1
kind: Service
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" "peers" "component" "peers") | nindent 2 }}
spec:
  clusterIP: None
  # Pods must find each other before they can become ready.
  publishNotReadyAddresses: true
  selector:
    {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - name: client
      port: 2379
      targetPort: client
    - name: metrics
      port: 2381
      targetPort: metrics
    - name: peer
      port: 7001
      targetPort: peer
