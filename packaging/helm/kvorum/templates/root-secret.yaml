{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- $name := include "kvorum.rootSecret" . }}
{{- $known := lookup "v1" "Secret" .Release.Namespace $name | dig "data" "password" "" }}
apiVersion: v1
kind: Secret
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    # The volumes outlive an uninstall, and their data needs this password.
    helm.sh/resource-policy: keep
type: Opaque
data:
  password: {{ $known | default (randAlphaNum 32 | b64enc) | quote }}
{{- end }}
