apiVersion: v1
kind: Service
metadata:
  {{- include "kvorum.metadata" (dict "root" . "component" "client" "annotations" .Values.service.annotations) | nindent 2 }}
spec:
  type: {{ .Values.service.type }}
  selector:
    {{- include "kvorum.selector" . | nindent 4 }}
  ports:
    - name: client
      port: 2379
      targetPort: client
