{{- if .Values.networkPolicy.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "cairn.name" . }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  podSelector: {{ include "cairn.anyMember" . }}
  # Members may call anybody, because they run health checks.
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector: {{ include "cairn.anyMember" . }}
      ports:
        - port: 2380
    - from:
        # The chart's own jobs and the backup
        - podSelector:
            matchLabels: {{- include "cairn.instanceLabels" . | nindent 14 }}
        {{- range .Values.networkPolicy.clients }}
        - {{ toJson . }}
        {{- end }}
      ports:
        {{- range include "cairn.ports" . | fromJsonArray }}
        - {port: {{ .port }}, protocol: {{ .protocol }}}
        {{- end }}
{{- end }}
