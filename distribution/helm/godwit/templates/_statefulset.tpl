{{/*
Parallel lets a rollback replace a pod that cannot be scheduled. The field is immutable, so an
installed StatefulSet keeps its policy. `helm template` cannot see the cluster and assumes one with
Kubernetes' default.
*/}}
{{- define "godwit.podManagementPolicy" -}}
{{- $name := include "godwit.name" . -}}
{{- $installed := lookup "apps/v1" "StatefulSet" .Release.Namespace $name | dig "spec" "podManagementPolicy" "" -}}
{{- $wanted := .Values.podManagementPolicy -}}
{{- if include "godwit.isCluster" . -}}
{{- if eq (toString $wanted) "OrderedReady" }}{{ fail "a cluster needs podManagementPolicy Parallel: no pod is ready alone" }}{{ end -}}
{{- $_ := include "godwit.serviceName" . -}}
{{- $wanted = "Parallel" -}}
{{- end -}}
{{- if and $installed $wanted (ne $installed $wanted) -}}
{{- fail (printf "podManagementPolicy cannot change from %s. First run (pod and volume stay): kubectl -n %s delete statefulset %s --cascade=orphan" $installed .Release.Namespace $name) -}}
{{- end -}}
{{ or $installed $wanted (lookup "apps/v1" "StatefulSet" .Release.Namespace "" | empty | ternary "OrderedReady" "Parallel") }}
{{- end -}}

{{/*
The spec of the volume claim template. It is immutable, so a change is refused before Helm applies
anything. A new size passes once the claim itself has been resized.
*/}}
{{- define "godwit.claim" -}}
{{- $name := include "godwit.name" . -}}
{{- $namespace := .Release.Namespace -}}
{{- $size := include "godwit.text" .Values.storage.size -}}
{{- $class := include "godwit.text" (.Values.storage.className | default "") -}}
{{- with lookup "apps/v1" "StatefulSet" $namespace $name -}}
{{- $installed := (first .spec.volumeClaimTemplates).spec -}}
{{- $installedSize := $installed.resources.requests.storage -}}
{{- if ne $class ($installed.storageClassName | default "") -}}
{{- fail "storage.className cannot change. Back up the data and restore it into a new release." -}}
{{- end -}}
{{- $bytes := include "godwit.bytes" $size -}}
{{- if ne $bytes (include "godwit.bytes" $installedSize) -}}
{{- range include "godwit.replicas" $ | int | until -}}
{{- $claim := printf "data-%s-%d" $name . -}}
{{- $claimed := lookup "v1" "PersistentVolumeClaim" $namespace $claim | dig "spec" "resources" "requests" "storage" $installedSize -}}
{{- $claimedBytes := include "godwit.bytes" $claimed -}}
{{- if lt (int64 $bytes) (int64 $claimedBytes) -}}
{{- fail (printf "storage.size is %s, but the volume has %s and cannot shrink." $size $claimed) -}}
{{- else if ne $bytes $claimedBytes -}}
{{- fail (printf `storage.size is %s, but the volume has %s. Resize it, then upgrade again: kubectl -n %s patch pvc %s -p '{"spec":{"resources":{"requests":{"storage":"%s"}}}}'` $size $claimed $namespace $claim $size) -}}
{{- end -}}
{{- end -}}
{{- $size = $installedSize -}}
{{- end -}}
{{- end -}}
accessModes: [ReadWriteOnce]
{{- with $class }}
storageClassName: {{ quote . }}
{{- end }}
resources:
  requests: { storage: {{ quote $size }} }
{{- end -}}

{{/*
A probe that passes if the broker has touched its heartbeat file in the last `seconds`. An older
image writes no such file, and is asked at the admin port's `path` or at the MQTT port instead.
A cluster's images all write the file. With `caughtUp`, a cluster's node must also have reached the
point at which the next pod may stop.
*/}}
{{- define "godwit.heartbeatProbe" -}}
{{- $check := printf `find "$GODWIT_HEARTBEAT_FILE" -newermt '-%d seconds' | grep -q .` .seconds -}}
{{- $fallback := "" -}}
{{- with .ports.mqtt }}{{ $fallback = printf "godwit probe mqtt://127.0.0.1:%v --refused-ok" . }}{{ end -}}
{{- with .ports.admin }}{{ $fallback = printf `node -e "fetch('http://127.0.0.1:%v%s').then(r => process.exit(r.ok ? 0 : 1))"` . $.path }}{{ end -}}
{{- if .caughtUp }}{{ $check = printf `[ ! -e "$GODWIT_HEARTBEAT_FILE.catching-up" ] && %s` $check -}}
{{- /* Without `exec`, each probe that times out would leave a zombie process. */ -}}
{{- else if $fallback }}{{ $check = printf `if [ -e "$GODWIT_HEARTBEAT_FILE" ]; then %s; else exec %s; fi` $check $fallback }}{{ end -}}
exec: { command: {{ list "sh" "-c" $check | toJson }} }
{{- end -}}
