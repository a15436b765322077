{{- /* `helm test`: logs in through the Service, and makes a request that needs a quorum. */}}
{{- if not .Values.gitOps }}
{{- $metadata := include "kvorum.podMetadata" (list . "test") | fromYaml }}
{{- $_ := set $metadata.annotations "helm.sh/hook" "test" }}
{{- $_ := set $metadata.annotations "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "kvorum.name" . }}-test
  namespace: {{ .Release.Namespace | quote }}
  {{- toYaml $metadata | nindent 2 }}
spec:
  {{- include "kvorum.taskSpec" . | nindent 2 }}
  restartPolicy: Never
  containers:
    - name: health
      {{- include "kvorum.taskContainer" . | nindent 6 }}
      args: [endpoint, health, --command-timeout=60s]
      env:
        - name: KVORUM_ENDPOINTS
          value: {{ include "kvorum.serviceHost" . }}:2379
        {{- include "kvorum.clientEnv" . | trim | nindent 8 }}
      volumeMounts:
        {{- include "kvorum.volumeMounts" . | nindent 8 }}
{{- end }}
