{{- if not .Values.forceNewCluster }}
{{- $name := include "kvorum.name" . }}
{{- $endpoints := list }}
{{- range include "kvorum.pods" . | splitList "," }}
{{- $endpoints = append $endpoints (printf "%s.%s:7001" . (include "kvorum.peerDomain" $)) }}
{{- end }}
# Changes the membership before the StatefulSet changes, while all old pods still run. If a voter is
# down or the change is unsafe, the upgrade stops here. Pods never add or remove themselves.
apiVersion: batch/v1
kind: Job
metadata:
  name: {{ $name }}-scale
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-upgrade,pre-rollback
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  # One retry covers a leader change. The deadline is below Helm's default timeout.
  backoffLimit: 1
  activeDeadlineSeconds: 280
  template:
    metadata:
      labels:
        {{- $labels := set (include "kvorum.releaseLabels" . | fromYaml) "app.kubernetes.io/component" "scale" }}
        {{- merge $labels .Values.podLabels | toYaml | nindent 8 }}
    spec:
      {{- include "kvorum.podSpec" . | nindent 6 }}
      restartPolicy: Never
      containers:
        - name: scale
          {{- include "kvorum.container" . | nindent 10 }}
          args:
            - member
            - scale
            - {{ .Values.replicas | quote }}
            - --peer-urls={{ first $endpoints }}
            - --command-timeout=60s
          env:
            - name: KVORUM_ENDPOINTS
              value: {{ join "," $endpoints }}
            {{- include "kvorum.clientEnv" . | trim | nindent 12 }}
          resources:
            requests:
              cpu: 50m
              memory: 128Mi
            limits:
              cpu: "1"
              memory: 256Mi
          volumeMounts:
            - name: tmp
              mountPath: /tmp
            {{- if .Values.tls.enabled }}
            - name: tls
              mountPath: /etc/kvorum/tls
              readOnly: true
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        {{- if .Values.tls.enabled }}
        - name: tls
          secret:
            secretName: {{ include "kvorum.tlsSecret" . | quote }}
            defaultMode: 0440
        {{- end }}
{{- end }}
