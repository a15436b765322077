{{/* The name of the StatefulSet, and the prefix of all other objects. */}}
{{- define "kvorum.name" -}}
{{- $app := .Values.nameOverride | default "kvorum" -}}
{{- $derived := ternary .Release.Name (printf "%s-%s" .Release.Name $app) (contains $app .Release.Name) -}}
{{- .Values.fullnameOverride | default $derived | replace "." "-" | trunc 50 | trimAll "-" -}}
{{- end -}}

{{/* The domain of the pods' host names. */}}
{{- define "kvorum.peerDomain" -}}
{{ include "kvorum.name" . }}-peers.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The host name of the Service for clients. */}}
{{- define "kvorum.serviceHost" -}}
{{ include "kvorum.name" . }}.{{ .Release.Namespace }}.svc.{{ .Values.clusterDomain }}
{{- end -}}

{{/* The `job` label of the metrics. The alerts select jobs whose name contains "kvorum". */}}
{{- define "kvorum.metricsJob" -}}
{{- $name := include "kvorum.name" . -}}
{{ ternary "" "kvorum-" (contains "kvorum" $name) }}{{ $name }}-peers
{{- end -}}

{{/* Selects all pods of the release. */}}
{{- define "kvorum.releaseLabels" -}}
app.kubernetes.io/name: {{ .Values.nameOverride | default "kvorum" | quote }}
app.kubernetes.io/instance: {{ .Release.Name | quote }}
{{- end -}}

{{/* Selects the members' pods, and not those of the tasks. */}}
{{- define "kvorum.selector" -}}
{{ include "kvorum.releaseLabels" . }}
app.kubernetes.io/component: member
{{- end -}}

{{/* The labels of all objects. */}}
{{- define "kvorum.labels" -}}
{{- $chart := printf "%s-%s" .Chart.Name .Chart.Version | replace "+" "_" | trunc 63 | trimAll "-_." }}
{{- $own := dict "app.kubernetes.io/version" .Chart.AppVersion "app.kubernetes.io/managed-by" .Release.Service "helm.sh/chart" $chart }}
{{- merge $own (include "kvorum.releaseLabels" . | fromYaml) (.Values.commonLabels | default dict) | toYaml }}
{{- end -}}

{{/*
The metadata of an object. Takes the context as `root`, and optionally `name` or `suffix`,
`component`, `labels`, `annotations`, and `wave` for what Argo CD must apply early.
*/}}
{{- define "kvorum.metadata" -}}
{{- $labels := merge (include "kvorum.labels" .root | fromYaml) (.labels | default dict) }}
{{- with .component }}{{ $_ := set $labels "app.kubernetes.io/component" . }}{{ end }}
{{- $annotations := merge dict (.annotations | default dict) (.root.Values.commonAnnotations | default dict) }}
{{- if and .wave .root.Values.gitOps }}{{ $_ := set $annotations "argocd.argoproj.io/sync-wave" .wave }}{{ end -}}
name: {{ .name | default (list (include "kvorum.name" .root) .suffix | compact | join "-") | quote }}
namespace: {{ .root.Release.Namespace | quote }}
labels:
  {{- toYaml $labels | nindent 2 }}
{{- with $annotations }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end -}}

{{/* The name of the Secret with the members' certificate. */}}
{{- define "kvorum.tlsSecret" -}}
{{- $suffix := ternary "tls" "certificate" (empty .Values.tls.certManager.issuerRef) -}}
{{ .Values.tls.existingSecret | default (printf "%s-%s" (include "kvorum.name" .) $suffix) }}
{{- end -}}

{{/* The name of the Secret with root's password. */}}
{{- define "kvorum.rootSecret" -}}
{{ .Values.auth.existingSecret | default (printf "%s-root" (include "kvorum.name" .)) }}
{{- end -}}

{{/* The certificate's DNS names, comma-separated. The wildcard covers pods that are added later. */}}
{{- define "kvorum.hosts" -}}
{{- $name := include "kvorum.name" . -}}
{{- $short := printf "%s.%s" $name .Release.Namespace -}}
{{- $service := list $name $short (printf "%s.svc" $short) (include "kvorum.serviceHost" .) -}}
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
{{- /* The default memory request is enough for one thread, however many cores the node has. */}}
{{- if not (hasKey (.Values.config | default dict) "gateway-threads") }}
gateway-threads: 1
{{- end }}
{{- if not (hasKey (.Values.config | default dict) "when-full") }}
{{- with include "kvorum.whenFull" . }}
when-full: {{ . }}
{{- end }}
{{- end }}
{{- with .Values.config }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/*
The default of `when-full`. No upgrade may begin to discard history, so only a cluster that is known
to be new gets compact. A tool that only renders the chart cannot know that.
*/}}
{{- define "kvorum.whenFull" -}}
{{- $name := include "kvorum.name" . }}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace $name }}
{{- range (first .spec.template.spec.containers).env }}
{{- if eq .name "KVORUM_WHEN_FULL" }}{{ .value }}{{ end }}
{{- end }}
{{- else }}
{{- $hasData := lookup "v1" "PersistentVolumeClaim" .Release.Namespace (printf "data-%s-0" $name) }}
{{- /* Every namespace has this ConfigMap, so the lookup is empty only without a cluster to ask. */}}
{{- $isLive := and (lookup "v1" "ConfigMap" .Release.Namespace "kube-root-ca.crt") (not .Values.gitOps) }}
{{- if and $isLive (not $hasData) }}compact{{ end }}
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

{{/* The host names of the pods, comma-separated. */}}
{{- define "kvorum.podHosts" -}}
{{- $domain := include "kvorum.peerDomain" . -}}
{{ include "kvorum.pods" . | replace "," (printf ".%s," $domain) }}.{{ $domain }}
{{- end -}}
