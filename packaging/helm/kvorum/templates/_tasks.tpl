{{/* The spec of a pod that is not a member, without its containers. */}}
{{- define "kvorum.taskSpec" -}}
{{ include "kvorum.podSpec" . }}
{{- /* The rule that keeps the members apart could leave no node for this pod. */}}
{{- with omit (.Values.affinity | default dict) "podAntiAffinity" }}
affinity: {{ toJson . }}
{{- end }}
volumes:
  - name: data
    emptyDir: {}
  {{- if (.Values.wal).enabled }}
  - name: wal
    emptyDir: {}
  {{- end }}
  {{- include "kvorum.volumes" (set (pick . "Values" "Release" "Chart") "isCheck" true) | nindent 2 }}
{{- end -}}

{{/* What the containers of such a pod have in common. */}}
{{- define "kvorum.taskContainer" -}}
{{ include "kvorum.container" . }}
{{- $resources := dict "requests" (dict "cpu" "50m" "memory" "128Mi") "limits" (dict "cpu" "1" "memory" "256Mi") }}
resources: {{ .Values.tasks.resources | default $resources | toJson }}
{{- end -}}

{{/* The container that validates the new settings, with the image and files of a member. */}}
{{- define "kvorum.checkContainer" -}}
- name: check
  {{- include "kvorum.taskContainer" . | nindent 2 }}
  args:
    {{- include "kvorum.serverArgs" . | nindent 4 }}
    - --replicas={{ .Values.replicas }}
    - --check-config
  env:
    {{- include "kvorum.serverEnv" (set (pick . "Values" "Release" "Chart" "Capabilities") "isCheck" true) | nindent 4 }}
    {{- with .Values.extraEnv }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
  volumeMounts:
    {{- include "kvorum.volumeMounts" . | nindent 4 }}
{{- end -}}

{{/* The container that checks the voters, and then adds or removes members. */}}
{{- define "kvorum.scaleContainer" -}}
{{- $peers := list }}
{{- range include "kvorum.podHosts" . | splitList "," }}{{ $peers = append $peers (printf "%s:7001" .) }}{{ end -}}
- name: scale
  {{- include "kvorum.taskContainer" . | nindent 2 }}
  args:
    - member
    - scale
    - {{ .Values.replicas | quote }}
    - --peer-urls={{ first $peers }}
    - --command-timeout=60s
    - --pods-file=/etc/kvorum/config/pods
    - --drain
  env:
    {{- /* The Service works while DNS has old addresses, and the pods' names while none is ready. */}}
    - name: KVORUM_ENDPOINTS
      value: {{ include "kvorum.serviceHost" . }}:2379,{{ join "," $peers }}
    {{- include "kvorum.clientEnv" . | trim | nindent 4 }}
  volumeMounts:
    {{- include "kvorum.volumeMounts" . | nindent 4 }}
{{- end -}}
