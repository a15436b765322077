{{/*
The server's settings as variables. They are part of the pod template, so a pod that has not been
upgraded restarts with the settings of its own revision. `extraEnv` overrides them.
*/}}
{{- define "kvorum.serverEnv" -}}
{{- $settings := include "kvorum.settings" . | fromYaml }}
{{- /* An upgrade that turns authentication on generates the password after the check. */}}
{{- if and .isCheck (not .Values.auth.existingSecret) }}
{{- $settings = omit $settings "root-password-file" }}
{{- end }}
{{- /* The default needs no variable, which the previous release would refuse. */}}
{{- if eq (get $settings "when-full") "reject" }}{{ $settings = omit $settings "when-full" }}{{ end }}
{{- $overridden := list }}
{{- range .Values.extraEnv }}{{ $overridden = append $overridden .name }}{{ end -}}
- name: POD_NAME
  {{- if .isCheck }}
  value: {{ include "kvorum.name" . }}-0
  {{- else }}
  valueFrom:
    fieldRef:
      fieldPath: metadata.name
  {{- end }}
{{- range $key, $value := $settings }}
{{- $variable := printf "KVORUM_%s" (upper $key | replace "-" "_") }}
{{- if kindIs "slice" $value }}{{ $value = join "," $value }}{{ end }}
{{- if not (kindIs "string" $value) }}{{ $value = toJson $value }}{{ end }}
{{- /* A config file also accepts the booleans of YAML 1.1, but a variable does not. */}}
{{- if regexMatch "^(no|enable|tls-allow)-" $key }}
{{- $value = get (dict "yes" "true" "on" "true" "no" "false" "off" "false") (lower $value) | default $value }}
{{- end }}
{{- if not (has $variable $overridden) }}
- name: {{ $variable }}
  {{- /* Kubernetes would expand $(NAME). */}}
  value: {{ trim $value | replace "$" "$$" | quote }}
{{- end }}
{{- end }}
{{- end -}}

{{/* The arguments that a member and the check of its settings have in common. */}}
{{- define "kvorum.serverArgs" -}}
- serve
- --data-dir=/var/lib/kvorum/data
{{- if (.Values.wal).enabled }}
- --wal-dir=/var/lib/kvorum-wal
{{- end }}
- --listen=$(POD_NAME).{{ include "kvorum.peerDomain" . }}:7001
{{- end -}}

{{/* The variables with which the `kvorum` command reaches the cluster as root. */}}
{{- define "kvorum.clientEnv" -}}
{{- if .Values.tls.enabled }}
- name: KVORUM_CACERT
  value: /etc/kvorum/tls/ca.crt
{{- /* Members of another revision may require a certificate, even if this one does not. */}}
- name: KVORUM_CERT
  value: /etc/kvorum/tls/tls.crt
- name: KVORUM_KEY
  value: /etc/kvorum/tls/tls.key
{{- end }}
{{- if .Values.auth.enabled }}
- name: ROOT_PASSWORD
  valueFrom:
    secretKeyRef:
      name: {{ include "kvorum.rootSecret" . | quote }}
      key: password
      {{- /* The Job of an upgrade that turns authentication on runs before the Secret exists. */}}
      optional: true
- name: KVORUM_USER
  value: root:$(ROOT_PASSWORD)
{{- end }}
{{- end -}}

{{/* The labels and annotations of a pod. Takes the context and the pod's component. */}}
{{- define "kvorum.podMetadata" -}}
{{- $root := first . }}
{{- $own := set (include "kvorum.releaseLabels" $root | fromYaml) "app.kubernetes.io/component" (last .) }}
{{- $tasks := ternary dict ($root.Values.tasks | default dict) (eq (last .) "member") }}
{{- $labels := dict }}
{{- range list (include "kvorum.labels" $root | fromYaml) $root.Values.podLabels $tasks.podLabels $own }}
{{- range $key, $value := . }}{{ $_ := set $labels $key $value }}{{ end }}
{{- end }}
{{- $annotations := dict }}
{{- range list $root.Values.commonAnnotations $root.Values.podAnnotations $tasks.podAnnotations }}
{{- range $key, $value := . }}{{ $_ := set $annotations $key $value }}{{ end }}
{{- end }}
{{- dict "labels" $labels "annotations" $annotations | toYaml }}
{{- end -}}

{{/* What all pods have in common. `spread` replaces the topologySpreadConstraints. */}}
{{- define "kvorum.podSpec" -}}
automountServiceAccountToken: false
enableServiceLinks: false
{{- /* If this were omitted, Kubernetes would keep the account of the previous revision. */}}
serviceAccountName: {{ .Values.serviceAccountName | default "default" | quote }}
{{- $given := pick .Values "imagePullSecrets" "nodeSelector" "tolerations" "topologySpreadConstraints" "priorityClassName" }}
{{- with .spread }}{{ $_ := set $given "topologySpreadConstraints" . }}{{ end }}
{{- range $field, $value := set $given "securityContext" .Values.podSecurityContext }}
{{- if $value }}
{{ $field }}: {{ toJson $value }}
{{- end }}
{{- end }}
{{- end -}}

{{/* What all containers have in common. */}}
{{- define "kvorum.container" -}}
{{- $image := printf "%s:%s" .Values.image.repository (.Values.image.tag | default .Chart.AppVersion) }}
{{- $security := dict "allowPrivilegeEscalation" false "readOnlyRootFilesystem" true "capabilities" (dict "drop" (list "ALL")) }}
{{- range $field, $value := .Values.securityContext }}{{ $_ := set $security $field $value }}{{ end -}}
image: {{ list $image .Values.image.digest | compact | join "@" | quote }}
imagePullPolicy: {{ .Values.image.pullPolicy }}
securityContext: {{ toJson $security }}
terminationMessagePolicy: FallbackToLogsOnError
{{- end -}}

{{/* The Secrets to mount, by their folder in /etc/kvorum. */}}
{{- define "kvorum.secrets" -}}
{{- if .Values.tls.enabled }}
tls: {{ include "kvorum.tlsSecret" . | quote }}
{{- end }}
{{- if .Values.auth.enabled }}
root: {{ include "kvorum.rootSecret" . | quote }}
{{- end }}
{{- with .Values.backup.credentialsSecret }}
backup-credentials: {{ quote . }}
{{- end }}
{{- with .Values.backup.identitySecret }}
backup-identity: {{ quote . }}
{{- end }}
{{- end -}}

{{/* The mounts of a member, which the other pods share so that they see the same files. */}}
{{- define "kvorum.volumeMounts" -}}
- name: data
  mountPath: /var/lib/kvorum
{{- if (.Values.wal).enabled }}
- name: wal
  mountPath: /var/lib/kvorum-wal
{{- end }}
- name: tmp
  mountPath: /tmp
{{- range prepend (include "kvorum.secrets" . | fromYaml | keys | sortAlpha) "config" }}
- name: {{ . }}
  mountPath: /etc/kvorum/{{ . }}
  readOnly: true
{{- end }}
{{- if .Values.backup.existingClaim }}
- name: backups
  mountPath: /var/backups/kvorum
{{- end }}
{{- with .Values.extraVolumeMounts }}
{{ toYaml . }}
{{- end }}
{{- end -}}

{{/* The volumes, except the claims. A check reports a missing Secret, where a member waits for it. */}}
{{- define "kvorum.volumes" -}}
- name: tmp
  emptyDir: {}
- name: config
  configMap:
    name: {{ include "kvorum.name" . }}-members
    optional: {{ .isCheck | default false }}
{{- range $folder, $secret := include "kvorum.secrets" . | fromYaml }}
- name: {{ $folder }}
  secret:
    secretName: {{ quote $secret }}
    defaultMode: 0440
    optional: {{ $.isCheck | default false }}
{{- end }}
{{- with .Values.backup.existingClaim }}
- name: backups
  persistentVolumeClaim:
    claimName: {{ quote . }}
{{- end }}
{{- with .Values.extraVolumes }}
{{ toYaml . }}
{{- end }}
{{- end -}}
