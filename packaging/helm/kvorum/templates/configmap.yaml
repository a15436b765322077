{{- /*
Neither the number of replicas nor forceNewCluster is in the pod template, so changing them restarts
no pod. A pod reads both when it starts. All revisions share this, so no other setting belongs here.
*/}}
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" "members") | nindent 2 }}
data:
  {{- /* For the next `member scale`. It is empty if the membership may differ from the pods. */}}
  pods: {{ ternary (include "kvorum.podHosts" .) "" (not (or .Values.gitOps .Values.forceNewCluster)) | quote }}
  {{- range $pod := include "kvorum.pods" . | splitList "," }}
  {{ $pod }}.yaml: |
    replicas: {{ $.Values.replicas }}
    {{- if eq $pod $.Values.forceNewCluster }}
    force-new-cluster: true
    {{- /* The time is included because a reinstall over kept volumes repeats revisions. */}}
    force-token: {{ $.Values.forceToken | default (printf "revision-%d-%s" $.Release.Revision (now | unixEpoch)) | quote }}
    {{- end }}
  {{- end }}
