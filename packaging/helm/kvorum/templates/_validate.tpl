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
{{- if and .Values.forceToken (not .Values.forceNewCluster) }}
{{- fail "forceToken has no effect without forceNewCluster" }}
{{- end }}
{{- if and .Values.prometheusRule.enabled (not .Values.serviceMonitor.enabled) }}
{{- fail "prometheusRule.enabled needs serviceMonitor.enabled, whose metrics the alerts select" }}
{{- end }}
{{- if and (hasKey .Values "enabled") (not .Values.enabled) }}
{{- fail "enabled=false has no effect unless a parent chart names it in the dependency's `condition`" }}
{{- end }}
{{- if .Values.gitOps }}{{ include "kvorum.validateGitOps" . }}{{ end }}
{{- include "kvorum.validateChange" . }}
{{- end -}}

{{/* Fails on anything that would differ between two renders. */}}
{{- define "kvorum.validateGitOps" -}}
{{- if and .Values.tls.enabled (not (or .Values.tls.existingSecret .Values.tls.certManager.issuerRef)) }}
{{- fail "gitOps would generate a new CA at each render: set tls.existingSecret or tls.certManager.issuerRef" }}
{{- end }}
{{- if and .Values.auth.enabled (not .Values.auth.existingSecret) }}
{{- fail "gitOps would generate a new password at each render: set auth.existingSecret" }}
{{- end }}
{{- if and .Values.forceNewCluster (not .Values.forceToken) }}
{{- fail "gitOps would force a new cluster again after each render: set forceToken to a text that you have not used before" }}
{{- end }}
{{- end -}}

{{/* Fails on changes that the installed StatefulSet cannot follow. */}}
{{- define "kvorum.validateChange" -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace (include "kvorum.name" .) }}
{{- $peers := dig "metadata" "annotations" "kvorum/peers" "" . }}
{{- if and $peers (ne $peers (include "kvorum.peers" $)) }}
{{- fail (printf "tls.enabled and clusterDomain cannot be changed: the members run at %s" $peers) }}
{{- end }}
{{- $persistence := dig "metadata" "annotations" "kvorum/persistence" "" . }}
{{- if and $persistence (ne $persistence (toJson $.Values.persistence)) }}
{{- fail (printf "persistence cannot be changed from %s: resize the PersistentVolumeClaims instead" $persistence) }}
{{- end }}
{{- $wal := dig "metadata" "annotations" "kvorum/wal" "" . }}
{{- if ne $wal (ternary (toJson $.Values.wal) "" (($.Values.wal).enabled | default false)) }}
{{- fail (printf "wal cannot be changed from %s: a StatefulSet keeps the volumes of its install" ($wal | default "disabled")) }}
{{- end }}
{{- /* The data is private to its owner. Kubernetes opens it to a group only if fsGroup changes. */}}
{{- $pod := .spec.template.spec }}
{{- $owner := coalesce ((first $pod.containers).securityContext).runAsUser ($pod.securityContext).runAsUser | int }}
{{- $user := coalesce ($.Values.securityContext).runAsUser ($.Values.podSecurityContext).runAsUser | int }}
{{- $isSameGroup := eq (int ($pod.securityContext).fsGroup) (int ($.Values.podSecurityContext).fsGroup) }}
{{- if and $owner $user (ne $owner $user) $isSameGroup }}
{{- fail (printf "runAsUser cannot be changed alone, because the data belongs to user %d: change podSecurityContext.fsGroup too" $owner) }}
{{- end }}
{{- if and $peers (ne (toJson .spec.selector.matchLabels) (include "kvorum.selector" $ | fromYaml | toJson)) }}
{{- fail (printf "nameOverride cannot be changed: the members have the labels %s" (toJson .spec.selector.matchLabels)) }}
{{- end }}
{{- else }}
{{- range (lookup "apps/v1" "StatefulSet" .Release.Namespace "").items }}
{{- $labels := .metadata.labels | default dict }}
{{- $isOwnChart := regexMatch (printf "^%s-\\d+\\." $.Chart.Name) (get $labels "helm.sh/chart") }}
{{- if and $isOwnChart (eq (get $labels "app.kubernetes.io/instance") $.Release.Name) }}
{{- fail (printf "nameOverride and fullnameOverride cannot be changed: an empty cluster would replace %s" .metadata.name) }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}
