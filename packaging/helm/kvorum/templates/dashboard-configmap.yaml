{{- if .Values.dashboard.enabled }}
{{- $labels := .Values.dashboard.labels | default (dict "grafana_dashboard" "1") }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" "dashboard" "labels" $labels "annotations" .Values.dashboard.annotations) | nindent 2 }}
data:
  kvorum.json: |
    {{- .Files.Get "files/dashboard.json" | trim | nindent 4 }}
{{- end }}
