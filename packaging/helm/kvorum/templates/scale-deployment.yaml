{{- /*
Does the work of scale-job.yaml where nothing runs Helm's hooks. A Job cannot be updated, and one
that is named after the values would not run again when earlier values return. This pod is replaced
at each change, and becomes ready when its init containers have succeeded.
*/}}
{{- if .Values.gitOps }}
{{- $metadata := include "kvorum.podMetadata" (list . "scale") | fromYaml }}
{{- $_ := set $metadata.annotations "checksum/values" (toJson .Values | sha256sum) }}
apiVersion: apps/v1
kind: Deployment
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" "scale" "component" "scale" "wave" "-1") | nindent 2 }}
spec:
  replicas: 1
  revisionHistoryLimit: 0
  progressDeadlineSeconds: 280
  strategy:
    type: Recreate
  selector:
    matchLabels:
      {{- include "kvorum.releaseLabels" . | nindent 6 }}
      app.kubernetes.io/component: scale
  template:
    metadata:
      {{- toYaml $metadata | nindent 6 }}
    spec:
      {{- include "kvorum.taskSpec" . | nindent 6 }}
      terminationGracePeriodSeconds: 1
      initContainers:
        {{- include "kvorum.checkContainer" . | nindent 8 }}
        {{- if not .Values.forceNewCluster }}
        {{- include "kvorum.scaleContainer" . | nindent 8 }}
        {{- end }}
      containers:
        {{- /* The image has no `sleep`. This waits for input, and has no credentials. */}}
        - name: done
          {{- include "kvorum.taskContainer" . | nindent 10 }}
          args: [shell]
          stdin: true
{{- end }}
