{{- /*
Validates the settings and changes the membership before the StatefulSet changes, while all old pods
still run. If it fails, the upgrade or rollback stops. Pods never add or remove themselves.
*/}}
{{- if not .Values.gitOps }}
{{- $name := include "kvorum.name" . }}
{{- $events := ternary "pre-upgrade,pre-rollback" "pre-upgrade" (empty .Values.forceNewCluster) }}
{{- /* An upgrade that enables a subchart installs it. The first lookup is empty without a cluster. */}}
{{- if and (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") (not (lookup "v1" "Service" .Release.Namespace (printf "%s-peers" $name))) }}
{{- $events = "pre-rollback" }}
{{- end }}
{{- $hook := dict "helm.sh/hook" $events "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- /* With one name for all revisions, an automatic rollback would delete the failed Job's log. */}}
  {{- include "kvorum.metadata" (dict "root" . "suffix" (printf "scale-%d" .Release.Revision) "component" "scale" "annotations" $hook) | nindent 2 }}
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
