{{- /*
A rollback to this revision would force a new cluster at some later restart. This Job refuses it: it
starts no pod and fails, and Helm reports its name.
*/}}
{{- if and .Values.forceNewCluster (not .Values.gitOps) }}
{{- $name := printf "%s-cannot-roll-back-to-a-force" (include "kvorum.name" . | trunc 35) }}
{{- $hook := dict "helm.sh/hook" "pre-rollback" "helm.sh/hook-delete-policy" "before-hook-creation,hook-failed" }}
apiVersion: batch/v1
kind: Job
metadata:
  {{- include "kvorum.metadata" (dict "root" . "name" $name "annotations" $hook) | nindent 2 }}
spec:
  parallelism: 0
  completions: 1
  activeDeadlineSeconds: 1
  template:
    metadata:
      {{- include "kvorum.podMetadata" (list . "scale") | nindent 6 }}
    spec:
      {{- include "kvorum.taskSpec" . | nindent 6 }}
      restartPolicy: Never
      containers:
        {{- include "kvorum.checkContainer" . | nindent 8 }}
{{- end }}
