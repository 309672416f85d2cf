{{- if eq .Values.tls.source "cert-manager" }}
{{- $name := include "cairn.name" . }}
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-self-signed
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  selfSigned: {}
{{- /* The release has its own authorities, because whoever gets a certificate from them can act as root. */}}
{{- range list "ca" "peer-ca" }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ . }}
  labels: {{- include "cairn.labels" $ | nindent 4 }}
spec:
  isCA: true
  commonName: {{ $name }}-{{ . }}
  secretName: {{ $name }}-{{ . }}
  duration: 87600h
  # With a new key, the authority would disown the certificates in use.
  privateKey: {algorithm: ECDSA, size: 256, rotationPolicy: Never}
  issuerRef: {kind: Issuer, name: {{ $name }}-self-signed}
---
apiVersion: cert-manager.io/v1
kind: Issuer
metadata:
  name: {{ $name }}-{{ . }}
  labels: {{- include "cairn.labels" $ | nindent 4 }}
spec:
  ca: {secretName: {{ $name }}-{{ . }}}
{{- end }}
{{- range include "cairn.certificates" . | fromYamlArray }}
---
apiVersion: cert-manager.io/v1
kind: Certificate
metadata:
  name: {{ $name }}-{{ .name }}
  labels: {{- include "cairn.labels" $ | nindent 4 }}
spec:
  commonName: {{ .commonName }}
  {{- $kinds := include "cairn.kindsOfHosts" .hosts | fromJson }}
  {{- with $kinds.names }}
  dnsNames: {{ toJson . }}
  {{- end }}
  {{- with $kinds.addresses }}
  ipAddresses: {{ toJson . }}
  {{- end }}
  usages: {{ prepend .usages "digital signature" | toJson }}
  secretName: {{ $name }}-{{ .name }}-tls
  # The renewal comes before `cairn doctor` and the alert warn, at 30 days.
  duration: 8760h
  renewBefore: 1440h
  privateKey: {algorithm: ECDSA, size: 256}
  issuerRef: {kind: Issuer, name: {{ $name }}-{{ .authority }}}
{{- end }}
{{- end }}
