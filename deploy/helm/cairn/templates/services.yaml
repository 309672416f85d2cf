{{- $name := include "cairn.name" . }}
{{- $service := .Values.service | default dict }}
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
  annotations: {{ $service.annotations | default dict | toJson }}
spec:
  type: {{ $service.type | default "ClusterIP" }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include "cairn.memberLabels" . | nindent 4 }}
  ports:
    {{- range include "cairn.ports" . | fromJsonArray }}
    - {name: {{ .name }}, port: {{ .port }}, targetPort: {{ .name }}, protocol: {{ .protocol }}}
    {{- end }}
---
# It gives each member its name. The members need each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {{- include "cairn.memberLabels" . | nindent 4 }}
  ports:
    - {name: peer, port: 2380}
    - {name: client, port: 2379}
