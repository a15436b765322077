# Neither the number of replicas nor forceNewCluster is in the pod template, so changing them restarts
# no pod. A pod reads both when it starts.
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "kvorum.name" . }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
data:
  {{- range $pod := include "kvorum.pods" . | splitList "," }}
  {{ $pod }}.yaml: |
    replicas: {{ $.Values.replicas }}
    {{- if eq $pod $.Values.forceNewCluster }}
    force-new-cluster: true
    {{- /* The time is included because a reinstall over kept volumes repeats revisions. */}}
    force-token: revision-{{ $.Release.Revision }}-{{ now | unixEpoch }}
    bump-revision: 1000000000
    mark-compacted: true
    {{- end }}
    {{- include "kvorum.settings" $ | nindent 4 }}
  {{- end }}
