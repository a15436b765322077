{{/* The name of the StatefulSet, and the prefix of all other objects. */}}
{{- define "kvorum.name" -}}
{{- $derived := ternary .Release.Name (printf "%s-kvorum" .Release.Name) (contains "kvorum" .Release.Name) -}}
{{- .Values.fullnameOverride | default $derived | replace "." "-" | trunc 50 | trimAll "-" -}}
{{- end -}}

{{/* The domain of the pods' host names. */}}
{{- define "kvorum.peerDomain" -}}
{{ include "kvorum.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{- define "kvorum.releaseLabels" -}}
app.kubernetes.io/name: kvorum
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the members' pods, and not that of the scale hook. */}}
{{- define "kvorum.selector" -}}
{{ include "kvorum.releaseLabels" . }}
app.kubernetes.io/component: member
{{- end -}}

{{- define "kvorum.labels" -}}
{{ include "kvorum.releaseLabels" . }}
app.kubernetes.io/version: {{ .Chart.AppVersion | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ .Chart.Name }}-{{ .Chart.Version | replace "+" "_" }}
{{- end -}}

{{- define "kvorum.tlsSecret" -}}
{{- $suffix := ternary "tls" "certificate" (empty .Values.tls.certManager.issuerRef) -}}
{{ .Values.tls.existingSecret | default (printf "%s-%s" (include "kvorum.name" .) $suffix) }}
{{- end -}}

{{- define "kvorum.rootSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-root" (include "kvorum.name" .)) }}
{{- end -}}

{{/* The certificate's DNS names, comma-separated. The wildcard covers pods that are added later. */}}
{{- define "kvorum.hosts" -}}
{{- $name := include "kvorum.name" . -}}
{{- $short := printf "%s.%s" $name .Release.Namespace -}}
{{- $service := list $name $short (printf "%s.svc" $short) (printf "%s.svc.%s" $short .Values.clusterDomain) -}}
{{- $pods := printf "*.%s" (include "kvorum.peerDomain" .) -}}
{{ concat (list $pods "localhost") $service .Values.tls.extraHosts | uniq | join "," }}
{{- end -}}

{{/* The settings that all members share. A change restarts the pods. */}}
{{- define "kvorum.settings" -}}
client-port: 2379
listen-metrics-urls: http://0.0.0.0:2381
{{- if .Values.tls.enabled }}
cert-file: /etc/kvorum/tls/tls.crt
key-file: /etc/kvorum/tls/tls.key
trusted-ca-file: /etc/kvorum/tls/ca.crt
client-cert-auth: {{ .Values.tls.clientCertAuth }}
{{- end }}
{{- if .Values.auth.enabled }}
root-password-file: /etc/kvorum/root/password
{{- end }}
{{- with .Values.backup }}
{{- if or .target .existingClaim }}
backup-target: {{ .target | default "/var/backups/kvorum" | quote }}
backup-auto-restore: {{ .autoRestore }}
{{- end }}
{{- if .credentialsSecret }}
backup-credentials-file: /etc/kvorum/backup-credentials/credentials
{{- end }}
{{- if .recipients }}
backup-recipients: {{ toJson .recipients }}
{{- end }}
{{- if .identitySecret }}
backup-identity-file: /etc/kvorum/backup-identity/identity
{{- end }}
{{- end }}
{{- with .Values.config }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* The variables with which the `kvorum` command reaches the cluster as root. */}}
{{- define "kvorum.clientEnv" -}}
{{- if .Values.tls.enabled }}
- name: KVORUM_CACERT
  value: /etc/kvorum/tls/ca.crt
{{- if .Values.tls.clientCertAuth }}
- name: KVORUM_CERT
  value: /etc/kvorum/tls/tls.crt
- name: KVORUM_KEY
  value: /etc/kvorum/tls/tls.key
{{- end }}
{{- end }}
{{- if .Values.auth.enabled }}
- name: ROOT_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "kvorum.rootSecret" . | quote }}
      key: password
      # The hook of an upgrade that turns authentication on runs before the Secret exists.
      optional: true
- name: KVORUM_USER
  value: root:$(ROOT_PASSWORD)
{{- end }}
{{- end -}}

{{/* What the pods of the members and of the scale hook have in common. */}}
{{- define "kvorum.podSpec" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- $given := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "priorityClassName" }}
{{- range $field, $value := set $given "securityContext" .Values.podSecurityContext }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{- define "kvorum.container" -}}
image: {{ printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities:
    drop: [ALL]
terminationMessagePolicy: FallbackToLogsOnError
{{- end -}}

{{/* Fails on combinations of values that the schema cannot express clearly. */}}
{{- define "kvorum.validate" -}}
{{- with .Values.tls }}
{{- if and .existingSecret .certManager.issuerRef }}
{{- fail "set tls.existingSecret or tls.certManager.issuerRef, not both" }}
{{- end }}
{{- if and .existingSecret .extraHosts }}
{{- fail "tls.extraHosts has no effect with tls.existingSecret: add the names to that certificate" }}
{{- end }}
{{- if and (not .enabled) (or .existingSecret .certManager.issuerRef .extraHosts .clientCertAuth) }}
{{- fail "the other tls settings have no effect without tls.enabled=true" }}
{{- end }}
{{- end }}
{{- if and .Values.auth.existingSecret (not .Values.auth.enabled) }}
{{- fail "auth.existingSecret has no effect without auth.enabled=true" }}
{{- end }}
{{- with .Values.backup }}
{{- if and .target .existingClaim }}
{{- fail "set backup.target or backup.existingClaim, not both" }}
{{- end }}
{{- if and (not (or .target .existingClaim)) (or .credentialsSecret .recipients .identitySecret .autoRestore) }}
{{- fail "the other backup settings have no effect without backup.target or backup.existingClaim" }}
{{- end }}
{{- if and .identitySecret (not .recipients) }}
{{- fail "backup.identitySecret only decrypts: set backup.recipients to encrypt new backups" }}
{{- end }}
{{- if and .autoRestore .recipients (not .identitySecret) }}
{{- fail "backup.autoRestore needs backup.identitySecret to decrypt the backup" }}
{{- end }}
{{- end }}
{{- $pods := include "kvorum.pods" . }}
{{- if and .Values.forceNewCluster (not (has .Values.forceNewCluster (splitList "," $pods))) }}
{{- fail (printf "forceNewCluster must be the name of one of the pods %s" $pods) }}
{{- end }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvorum.name" .) }}
{{- $installed := dig "metadata" "annotations" "kvorum/peers" "" . }}
{{- if and $installed (ne $installed (include "kvorum.peers" $)) }}
{{- fail (printf "tls.enabled and clusterDomain cannot be changed: the members run at %s" $installed) }}
{{- end }}
{{- end }}
{{- end -}}

{{/* How the members reach each other. A rolling upgrade cannot change this. */}}
{{- define "kvorum.peers" -}}
{{ ternary "https" "http" .Values.tls.enabled }}://*.{{ include "kvorum.peerDomain" . }}
{{- end -}}

{{/* The names of the pods, comma-separated. */}}
{{- define "kvorum.pods" -}}
{{- range until (int .Values.replicas) }}{{ if . }},{{ end }}{{ include "kvorum.name" $ }}-{{ . }}{{ end -}}
{{- end -}}
