{{- if .Values.networkPolicy.enabled }}
{{- $namespace := list (dict "podSelector" dict) }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  {{- include "kvorum.metadata" (dict "root" .) | nindent 2 }}
spec:
  podSelector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 7001}, {port: 2379}]
      from:
        - podSelector:
            matchLabels:
              {{- include "kvorum.releaseLabels" . | nindent 14 }}
    - ports: [{port: 2379}]
      from: {{ .Values.networkPolicy.clients | default $namespace | toJson }}
    - ports: [{port: 2381}]
      from: {{ .Values.networkPolicy.metrics | default (list (dict "namespaceSelector" dict)) | toJson }}
    {{- with .Values.networkPolicy.extraIngress }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
{{- end }}
