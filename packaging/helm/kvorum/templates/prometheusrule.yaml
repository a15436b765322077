{{- if .Values.prometheusRule.enabled }}
{{- /* Each release alerts on its own members only. */}}
{{- $own := printf "job=%q, namespace=%q" (include "kvorum.metricsJob" .) .Release.Namespace }}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  {{- include "kvorum.metadata" (dict "root" . "labels" .Values.prometheusRule.labels) | nindent 2 }}
spec:
  {{- .Files.Get "files/alerts.yaml" | replace `job=~".*kvorum.*"` $own | fromYaml | toYaml | nindent 2 }}
{{- end }}
