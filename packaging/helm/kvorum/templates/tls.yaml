{{- if and .Values.tls.enabled (not .Values.tls.existingSecret) }}
{{- $name := include "kvorum.name" . }}
{{- $hosts := include "kvorum.hosts" . }}
{{- /* With clientCertAuth, the common name is a user name. The space keeps it from being "root". */}}
{{- $commonName := printf "%s member" $name }}
{{- if .Values.tls.certManager.issuerRef }}
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  {{- include "kvorum.metadata" (dict "root" . "wave" "-2") | nindent 2 }}
spec:
  secretName: {{ include "kvorum.tlsSecret" . }}
  commonName: {{ $commonName | quote }}
  dnsNames: {{ splitList "," $hosts | toJson }}
  ipAddresses: [127.0.0.1, "::1"]
  usages: [digital signature, server auth, client auth]
  privateKey:
    algorithm: ECDSA
    size: 256
  issuerRef:
    {{- toYaml .Values.tls.certManager.issuerRef | nindent 4 }}
{{- else }}
{{- /* An upgrade keeps the CA. It keeps the certificate too, unless the names or the CA changed. */}}
{{- $ca := dict }}
{{- with (lookup "v1" "Secret" .Release.Namespace (printf "%s-ca" $name)).data }}
{{- $ca = buildCustomCert (get . "tls.crt") (get . "tls.key") }}
{{- else }}
{{- $ca = genCA (printf "%s CA" $name) 3650 }}
{{- end }}
{{- $known := lookup "v1" "Secret" .Release.Namespace (include "kvorum.tlsSecret" .) }}
{{- $data := $known.data | default dict }}
{{- $hasHosts := eq (dig "metadata" "annotations" "kvorum/hosts" "" $known) $hosts }}
{{- if not (and $hasHosts (eq (get $data "ca.crt") (b64enc $ca.Cert))) }}
{{- $issued := genSignedCert $commonName (list "127.0.0.1" "::1") (splitList "," $hosts | concat list) 3650 $ca }}
{{- $data = dict "tls.crt" (b64enc $issued.Cert) "tls.key" (b64enc $issued.Key) "ca.crt" (b64enc $ca.Cert) }}
{{- end }}
# No pod mounts the CA's key.
apiVersion: v1
kind: Secret
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" "ca" "annotations" (dict "helm.sh/resource-policy" "keep")) | nindent 2 }}
type: kubernetes.io/tls
data:
  tls.crt: {{ b64enc $ca.Cert }}
  tls.key: {{ b64enc $ca.Key }}
---
# This is kept because older pods and rollbacks need it after a change to tls.existingSecret.
apiVersion: v1
kind: Secret
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" "tls" "annotations" (dict "helm.sh/resource-policy" "keep" "kvorum/hosts" $hosts)) | nindent 2 }}
type: kubernetes.io/tls
data:
  {{- toYaml $data | nindent 2 }}
---
# Clients mount this, so that they need no access to a private key.
apiVersion: v1
kind: ConfigMap
metadata:
  {{- include "kvorum.metadata" (dict "root" . "suffix" "ca") | nindent 2 }}
data:
  ca.crt: {{ $ca.Cert | quote }}
{{- end }}
{{- end }}
