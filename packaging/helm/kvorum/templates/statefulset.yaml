{{- include "kvorum.validate" . }}
{{- $name := include "kvorum.name" . }}
{{- $fixed := dict "kvorum/peers" (include "kvorum.peers" .) "kvorum/persistence" (toJson .Values.persistence) }}
{{- $claims := dict "data" .Values.persistence }}
{{- if (.Values.wal).enabled }}
{{- $_ := set $fixed "kvorum/wal" (toJson .Values.wal) }}
{{- $_ := set $claims "wal" .Values.wal }}
{{- end }}
{{- $delay := int .Values.shutdownDelaySeconds }}
{{- $selector := dict "matchLabels" (include "kvorum.selector" . | fromYaml) }}
{{- $affinity := deepCopy .Values.affinity }}
{{- if and (ne .Values.antiAffinity "none") (not (hasKey $affinity "podAntiAffinity")) }}
{{- $term := dict "topologyKey" "kubernetes.io/hostname" "labelSelector" $selector }}
{{- $rule := ternary $term (dict "weight" 100 "podAffinityTerm" $term) (eq .Values.antiAffinity "required") }}
{{- $field := printf "%sDuringSchedulingIgnoredDuringExecution" .Values.antiAffinity }}
{{- $_ := set $affinity "podAntiAffinity" (dict $field (list $rule)) }}
{{- end }}
{{- $zoneLabel := "topology.kubernetes.io/zone" }}
{{- $spread := .Values.topologySpreadConstraints | default list }}
{{- $zoneSpread := .Values.zoneSpread }}
{{- range $spread }}{{ if eq (toString .topologyKey) $zoneLabel }}{{ $zoneSpread = "none" }}{{ end }}{{ end }}
{{- if ne $zoneSpread "none" }}
{{- $otherwise := ternary "DoNotSchedule" "ScheduleAnyway" (eq $zoneSpread "required") }}
{{- $spread = append $spread (dict "maxSkew" 1 "topologyKey" $zoneLabel "whenUnsatisfiable" $otherwise "labelSelector" $selector) }}
{{- end }}
{{- $setsZone := true }}
{{- range .Values.extraEnv }}{{ if eq .name "KVORUM_ZONE" }}{{ $setsZone = false }}{{ end }}{{ end }}
apiVersion: apps/v1
kind: StatefulSet
metadata:
  {{- include "kvorum.metadata" (dict "root" . "annotations" $fixed) | nindent 2 }}
spec:
  replicas: {{ .Values.replicas }}
  serviceName: {{ $name }}-peers
  # No pod is ready without a majority, so they must start together. Updates still go one by one.
  podManagementPolicy: Parallel
  minReadySeconds: {{ int .Values.minReadySeconds }}
  selector:
    matchLabels:
      {{- include "kvorum.selector" . | nindent 6 }}
  template:
    metadata:
      {{- include "kvorum.podMetadata" (list . "member") | nindent 6 }}
    spec:
      {{- include "kvorum.podSpec" (dict "Values" .Values "spread" $spread) | nindent 6 }}
      terminationGracePeriodSeconds: {{ add 30 $delay }}
      {{- with $affinity }}
      affinity:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: kvorum
          {{- include "kvorum.container" . | nindent 10 }}
          args:
            {{- include "kvorum.serverArgs" . | nindent 12 }}
            - --config=/etc/kvorum/config/$(POD_NAME).yaml
          env:
            {{- include "kvorum.serverEnv" . | nindent 12 }}
            {{- if $setsZone }}
            # Kubernetes copies this label from the node since 1.35. Without it, the value is empty.
            - name: KVORUM_ZONE
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['{{ $zoneLabel }}']
            {{- end }}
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
          {{- if and $delay (semverCompare ">=1.30.0-0" .Capabilities.KubeVersion.Version) }}
          lifecycle:
            preStop:
              sleep:
                seconds: {{ $delay }}
          {{- end }}
          startupProbe:
            httpGet:
              path: /livez
              port: metrics
            periodSeconds: 1
            timeoutSeconds: 3
            failureThreshold: {{ int .Values.startupTimeoutSeconds }}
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
            {{- include "kvorum.volumeMounts" . | nindent 12 }}
      volumes:
        {{- include "kvorum.volumes" . | nindent 8 }}
  volumeClaimTemplates:
    {{- range $claim, $volume := $claims }}
    - apiVersion: v1
      kind: PersistentVolumeClaim
      metadata:
        name: {{ $claim }}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with $volume.storageClass }}
        storageClassName: {{ . | quote }}
        {{- end }}
        resources:
          requests:
            storage: {{ $volume.size | quote }}
    {{- end }}
