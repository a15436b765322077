{{- /* Pods of chart 0.3 read all settings from this. It stays unchanged while one may restart. */}}
{{- $name := include "kvorum.name" . }}
{{- $data := (lookup "v1" "ConfigMap" .Release.Namespace $name).data | default dict }}
{{- $set := lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- $isOld := dig "spec" "template" "metadata" "annotations" "checksum/settings" "" $set }}
{{- $isRolling := ne (dig "status" "currentRevision" "" $set) (dig "status" "updateRevision" "" $set) }}
{{- if and (hasKey $data (printf "%s-0.yaml" $name)) (or $isOld $isRolling) }}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvorum.metadata" (dict "root" .) | nindent 2 }}
data:
  {{- toYaml $data | nindent 2 }}
{{- end }}
