{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $name := include "kvorum.rootSecret" . }}
{{- $known := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "password" "" }}
{{- /* The volumes outlive an uninstall, and their data needs this password. */}}
apiVersion: v1
kind: Secret
metadata:
  {{- include "kvorum.metadata" (dict "root" . "name" $name "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
type: Opaque
data:
  password: {{ $known | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
