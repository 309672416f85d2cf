{{- $name := include "cairn.name" . }}
{{- $labels := merge (include "cairn.labels" . | fromYaml) .Values.monitoring.labels }}
{{- if .Values.monitoring.prometheus }}
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  selector: {{ include "cairn.anyMember" . }}
  podMetricsEndpoints:
    - port: client
      scheme: https
      tlsConfig:
        serverName: {{ include "cairn.serviceHost" . }}
        ca:
          secret: {name: {{ $name }}-server-tls, key: ca.crt}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  labels: {{ toJson $labels }}
spec:
  {{- /* The operator names a PodMonitor's job NAMESPACE/NAME. */}}
  {{- $rules := .Files.Get "monitoring/alerts.yaml" | replace `job=~".*cairn.*"` (printf `job="%s/%s"` .Release.Namespace $name) }}
  {{- with .Values.monitoring.sourceUrl }}
  {{- $rules = replace `{{ range query "cairn:runbooks" }}{{ .Labels.url }}/{{ end }}` (printf "%s/" (trimSuffix "/" .)) $rules }}
  {{- end }}
  groups: {{ (fromYaml $rules).groups | toYaml | nindent 4 }}
{{- end }}
{{- if .Values.monitoring.dashboard }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $name }}-dashboard
  labels: {{ merge (dict "grafana_dashboard" "1") $labels | toJson }}
data:
  cairn.json: {{ .Files.Get "monitoring/dashboard.json" | toJson }}
{{- end }}
