{{- /*
The settings of each pod, under the name and keys that chart 0.3 used. Only pods of that chart read
them, so what it wrote stays unchanged while one of its pods may restart.
*/}}
{{- $name := include "kvorum.name" . }}
{{- $found := lookup "v1" "ConfigMap" .Release.Namespace $name }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isOld := dig "spec" "template" "metadata" "annotations" "checksum/settings" "" $set }}
{{- $isRolling := ne (dig "status" "currentRevision" "" $set) (dig "status" "updateRevision" "" $set) }}
{{- $isCopy := dig "metadata" "annotations" "kvorum/copy" "" $found }}
apiVersion: v1
kind: ConfigMap
{{- if and $found.data (not $isCopy) (or $isOld $isRolling) }}
metadata:
  {{- include "kvorum.metadata" (dict "root" .) | nindent 2 }}
data:
  {{- toYaml $found.data | nindent 2 }}
{{- else }}
metadata:
  {{- $note := dict "kvorum/copy" "No pod reads this. Change the values of the chart instead." }}
  {{- include "kvorum.metadata" (dict "root" . "annotations" $note) | nindent 2 }}
data:
  {{- range $pod := include "kvorum.pods" . | splitList "," }}
  {{ $pod }}.yaml: |
    replicas: {{ $.Values.replicas }}
    {{- include "kvorum.settings" $ | nindent 4 }}
  {{- end }}
{{- end }}
