{{- /*
Validates the settings and changes the membership before the StatefulSet changes, while all old pods
still run. If it fails, the upgrade or rollback stops. Pods never add or remove themselves.
*/}}
{{- if not .Values.gitOps }}
{{- $name := include "kvorum.name" . }}
{{- /* With the upgrade's name, an automatic rollback would delete the failed Job's log. */}}
{{- $jobs := dict "pre-upgrade" "scale" "pre-rollback" (printf "scale-%d" .Release.Revision) }}
{{- if .Values.forceNewCluster }}{{ $jobs = omit $jobs "pre-rollback" }}{{ end }}
{{- /* An upgrade that enables a subchart installs it. The first lookup is empty without a cluster. */}}
{{- if and (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") (not (lookup "v1" "Service" .Release.Namespace (printf "%s-peers" $name))) }}
{{- $jobs = omit $jobs "pre-upgrade" }}
{{- end }}
{{- range $event, $suffix := $jobs }}
{{- with $ }}
{{- $hook := dict "helm.sh/hook" $event "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
---
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" $suffix "component" "scale" "annotations" $hook) | nindent 2 }}
spec:
  {{- /* The command retries by itself. The deadline is below Helm's default timeout. */}}
  backoffLimit: 0
  activeDeadlineSeconds: 280
  ttlSecondsAfterFinished: 86400
  template:
    metadata:
      {{- include "kvorum.podMetadata" (list . "scale") | nindent 6 }}
    spec:
      {{- include "kvorum.taskSpec" . | nindent 6 }}
      restartPolicy: Never
      {{- if .Values.forceNewCluster }}
      containers:
        {{- include "kvorum.checkContainer" . | nindent 8 }}
      {{- else }}
      initContainers:
        {{- include "kvorum.checkContainer" . | nindent 8 }}
      containers:
        {{- include "kvorum.scaleContainer" . | nindent 8 }}
      {{- end }}
{{- end }}
{{- end }}
{{- end }}
