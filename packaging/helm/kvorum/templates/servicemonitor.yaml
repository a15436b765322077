{{- if .Values.serviceMonitor.enabled }}
apiVersion: monitoring.coreos.com/v1
kind: ServiceMonitor
metadata:
  name: {{ include "kvorum.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- merge (include "kvorum.labels" . | fromYaml) .Values.serviceMonitor.labels | toYaml | nindent 4 }}
spec:
  # The headless Service also lists the pods that are not ready. Its name becomes the `job` label.
  selector:
    matchLabels:
      {{- include "kvorum.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: peers
  endpoints:
    - port: metrics
      interval: {{ .Values.serviceMonitor.interval }}
{{- end }}
