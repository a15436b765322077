{{- include "kvorum.validate" . }}
{{- $name := include "kvorum.name" . }}
{{- /* The Secrets to mount, by their folder in /etc/kvorum. */}}
{{- $secrets := dict }}
{{- if .Values.tls.enabled }}{{ $_ := set $secrets "tls" (include "kvorum.tlsSecret" .) }}{{ end }}
{{- if .Values.auth.enabled }}{{ $_ := set $secrets "root" (include "kvorum.rootSecret" .) }}{{ end }}
{{- with .Values.backup.credentialsSecret }}{{ $_ := set $secrets "backup-credentials" . }}{{ end }}
{{- with .Values.backup.identitySecret }}{{ $_ := set $secrets "backup-identity" . }}{{ end }}
{{- $affinity := deepCopy .Values.affinity }}
{{- if and (ne .Values.antiAffinity "none") (not (hasKey $affinity "podAntiAffinity")) }}
{{- $selector := dict "matchLabels" (include "kvorum.selector" . | fromYaml) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $rule := ternary $term (dict "weight" 100 "podAffinityTerm" $term) (eq .Values.antiAffinity "required") }}
{{- $field := printf "%sDuringSchedulingIgnoredDuringExecution" .Values.antiAffinity }}
{{- $_ := set $affinity "podAntiAffinity" (dict $field (list $rule)) }}
{{- end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: {{ $name }}
  namespace: {{ .Release.Namespace | quote }}
  labels:
    {{- include "kvorum.labels" . | nindent 4 }}
  annotations:
    kvorum/peers: {{ include "kvorum.peers" . | quote }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No pod is ready without a majority, so they must start together. Updates still go one by one.
  podManagementPolicy: Parallel
  minReadySeconds: {{ .Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
  template:
    metadata:
      labels:
        {{- merge (include "kvorum.selector" . | fromYaml) .Values.podLabels | toYaml | nindent 8 }}
      annotations:
        checksum/settings: {{ include "kvorum.settings" . | sha256sum | quote }}
        {{- with .Values.podAnnotations }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
    spec:
      {{- include "kvorum.podSpec" . | nindent 6 }}
      {{- with .Values.serviceAccountName }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      {{- with $affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- with .Values.topologySpreadConstraints }}
      topologySpreadConstraints:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: kvorum
          {{- include "kvorum.container" . | nindent 10 }}
          args:
            - serve
            - --config=/etc/kvorum/config/$(POD_NAME).yaml
            - --data-dir=/var/lib/kvorum/data
            - --listen=$(POD_NAME).{{ include "kvorum.peerDomain" . }}:7001
          env:
            - name: POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            # This and the following variables are for `kubectl exec POD -- kvorum ...`.
            - name: KVORUM_ENDPOINTS
              value: $(POD_NAME).{{ include "kvorum.peerDomain" . }}:7001
            {{- include "kvorum.clientEnv" . | trim | nindent 12 }}
            {{- with .Values.extraEnv }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          ports:
            - name: client
              containerPort: 2379
            - name: metrics
              containerPort: 2381
            - name: peer
              containerPort: 7001
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 3
            failureThreshold: {{ div .Values.startupTimeoutSeconds 2 }}
          livenessProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 12
          readinessProbe:
            httpGet:
              path: /readyz
              port: metrics
            periodSeconds: 2
            timeoutSeconds: 6
            failureThreshold: 3
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - name: data
              mountPath: /var/lib/kvorum
            - name: tmp
              mountPath: /tmp
            - name: config
              mountPath: /etc/kvorum/config
              readOnly: true
            {{- range $folder, $_ := $secrets }}
            - name: {{ $folder }}
              mountPath: /etc/kvorum/{{ $folder }}
              readOnly: true
            {{- end }}
            {{- if .Values.backup.existingClaim }}
            - name: backups
              mountPath: /var/backups/kvorum
            {{- end }}
            {{- with .Values.extraVolumeMounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - name: tmp
          emptyDir: {}
        - name: config
          configMap:
            name: {{ $name }}
        {{- range $folder, $secret := $secrets }}
        - name: {{ $folder }}
          secret:
            secretName: {{ $secret | quote }}
            defaultMode: 0440
        {{- end }}
        {{- with .Values.backup.existingClaim }}
        - name: backups
          persistentVolumeClaim:
            claimName: {{ . | quote }}
        {{- end }}
        {{- with .Values.extraVolumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
  volumeClaimTemplates:
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.persistence.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ .Values.persistence.size | quote }}
