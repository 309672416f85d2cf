{{- if .Values.backup.enabled }}
{{- $name := printf "%s-backup" (include "cairn.name" .) }}
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ $name }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
  annotations: {helm.sh/resource-policy: keep}
spec:
  accessModes: [ReadWriteOnce]
  {{- with .Values.backup.className }}
  storageClassName: {{ quote . }}
  {{- end }}
  resources:
    requests: {storage: {{ .Values.backup.size }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ $name }}
  labels: {{- include "cairn.labels" . | nindent 4 }}
spec:
  replicas: 1
  # Only one process may write to the folder.
  strategy: {type: Recreate}
  selector:
    matchLabels:
      {{- include "cairn.instanceLabels" . | nindent 6 }}
      app.kubernetes.io/component: backup
  template:
    metadata: {{- include "cairn.podMetadata" (dict "root" . "component" "backup") | nindent 6 }}
    spec:
      {{- include "cairn.pod" . | nindent 6 }}
      affinity: {{ include "cairn.nodeAffinity" . }}
      containers:
        - name: cairn
          {{- include "cairn.rootClient" . | nindent 10 }}
          command: [cairn, backup, run, /backup/cairn, --keep, {{ quote .Values.backup.keep }}]
          volumeMounts:
            - {name: root, mountPath: /tls/root, readOnly: true}
            - {name: backup, mountPath: /backup}
      volumes:
        - {{ include "cairn.rootVolume" . | indent 10 | trim }}
        - name: backup
          persistentVolumeClaim: {claimName: {{ $name }}}
{{- end }}
