{{- $name := include "cairn.name" . }}
{{- $kinds := list (dict "name" $name "service" .Values.service "labels" "cairn.memberLabels") }}
{{- if include "cairn.observers" . }}
{{- $kinds = append $kinds (dict "name" (printf "%s-observers" $name) "service" .Values.observers.service "labels" "cairn.observerLabels") }}
{{- end }}
{{- range $kinds }}
{{- $service := .service | default dict }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .name }}
  labels: {{- include "cairn.labels" $ | nindent 4 }}
  annotations: {{ $service.annotations | default dict | toJson }}
spec:
  type: {{ $service.type | default "ClusterIP" }}
  {{- with $service.loadBalancerSourceRanges }}
  loadBalancerSourceRanges: {{ toJson . }}
  {{- end }}
  selector: {{- include .labels $ | nindent 4 }}
  ports:
    {{- range include "cairn.ports" $ | fromJsonArray }}
    - {name: {{ .name }}, port: {{ .port }}, targetPort: {{ .name }}, protocol: {{ .protocol }}}
    {{- end }}
---
{{- end }}
# It gives each member its name. The members need each other before they are ready.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-members
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  {{- /* A Service cannot select two components. Only pods with this subdomain get a name. */}}
  selector: {{- include (include "cairn.observers" . | empty | ternary "cairn.memberLabels" "cairn.instanceLabels") . | nindent 4 }}
  ports:
    - {name: peer, port: 2380}
    - {name: client, port: 2379}
