{{/* The cluster.toml of a group of nodes. Takes `root`, `group` (its values), `role`, and optionally `only` (sections to keep). */}}
{{- define "quorla.config" -}}
{{- $values := .root.Values -}}
{{- $any := ternary "[::]" "0.0.0.0" $values.ipv6 -}}
{{- $voters := list -}}
{{- range splitList " " (include "quorla.voterHosts" .root) -}}
{{- $voters = append $voters (printf "%s:7710" .) -}}
{{- end -}}
{{- $creator := printf "%s-create.%s:7710" (include "quorla.name" .root) (include "quorla.domain" .root) -}}
{{- $seconds := ternary .group.stopDeadlineSeconds $values.nodes.stopDeadlineSeconds (hasKey .group "stopDeadlineSeconds") -}}
{{- $config := dict
  "node" (dict "stop_deadline" (printf "%ds" (int $seconds)))
  "cluster" (dict "seeds" $voters)
  "resources" (dict "run_as_default" "nobody")
  "metrics" (dict "bind" (printf "%s:7712" $any))
-}}
{{- if eq .role "voter" -}}
{{- $_ := set $config "cluster" (dict "seeds" (prepend $voters $creator) "token_addresses" $voters "voters" $values.voters.replicas) -}}
{{- if $values.service.httpTlsSecret -}}
{{- $_ := set $config "http" (dict "bind" (printf "%s:7711" $any) "cert" "/run/quorla/tls/tls.crt" "key" "/run/quorla/tls/tls.key") -}}
{{- end -}}
{{- if $values.service.gateway -}}
{{- /* Kubernetes removes a pod's endpoints only while it sends SIGTERM, and Google keeps idle connections for 600 seconds. */ -}}
{{- $_ := set $config "gateway" (dict "bind" (printf "%s:7780" $any) "tls_ends_at" "proxy" "stop_delay" "15s" "health_path" "/.quorla/ready" "keep_alive" "620s") -}}
{{- end -}}
{{- end -}}
{{- /* A job that takes too much memory ends its whole container, so an array of them could end all voters. */ -}}
{{- $noJobs := ternary (dict "resources" (dict "slots" 0)) dict (and (eq .role "voter") (ne (include "quorla.hasPool" .root) "")) -}}
{{- range $layer := list $values.nodes.config $noJobs (.group.config | default dict) -}}
{{- range $section, $keys := $layer -}}
{{- $_ := set $config $section (get $config $section | default dict) -}}
{{- range $key, $value := $keys -}}
{{- if has (printf "%s.%s" $section $key) (list "node.name" "node.bind" "node.advertise" "node.data_dir" "node.stop_deadline" "cluster.voters" "metrics.bind" "metrics.path") -}}
{{- fail (printf "config.%s.%s can't be set: the chart relies on its own value (see values.yaml)" $section $key) -}}
{{- end -}}
{{- $_ := set (get $config $section) $key $value -}}
{{- if kindIs "invalid" $value }}{{ $_ := unset (get $config $section) $key }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end -}}
{{- /* Helm's toToml can write whole numbers as 3.0. Strings, numbers and lists in JSON are TOML too. */ -}}
{{- range $section, $keys := $config -}}
{{- if or (not $.only) (has $section $.only) }}
[{{ $section }}]
{{- range $key, $value := $keys }}
{{- if kindIs "map" $value }}
{{- $pairs := list }}
{{- range $name, $text := include "quorla.texts" $value | fromJson }}
{{- $pairs = append $pairs (printf "%s = %s" (toJson $name) (toJson $text)) }}
{{- end }}
{{ $key }} = { {{ join ", " $pairs }} }
{{- else }}
{{ $key }} = {{ toJson $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end -}}

{{/* Not empty if a pool has nodes, or an autoscaler. */}}
{{- define "quorla.hasPool" -}}
{{- range .Values.pools -}}
{{- if and (kindIs "map" .) (or .replicas (kindIs "invalid" .replicas)) }}yes{{ end -}}
{{- end -}}
{{- end -}}

{{/* A map as JSON, with texts as its values, and without those that are null. YAML reads `rack: 7` as a number. */}}
{{- define "quorla.texts" -}}
{{- $texts := dict -}}
{{- range $name, $value := . -}}
{{- if not (kindIs "invalid" $value) }}{{ $_ := set $texts $name (ternary $value (toJson $value) (kindIs "string" $value)) }}{{ end -}}
{{- end -}}
{{ toJson $texts }}
{{- end -}}

{{/* The node.labels of a group, as JSON. Takes `root` and `group`. */}}
{{- define "quorla.ownLabels" -}}
{{- $labels := dict -}}
{{- range $layer := list .root.Values.nodes .group -}}
{{- with (($layer.config).node).labels }}{{ $labels = . }}{{ end -}}
{{- end -}}
{{ include "quorla.texts" $labels }}
{{- end -}}

{{/* The variable replaces node.labels of the file, so it repeats them. */}}
{{- define "quorla.labelsWithZone" -}}
{{- range $name, $value := include "quorla.ownLabels" . | fromJson -}}
{{- if contains "," (print $name $value) }}{{ fail (printf "with zones, the label %s can't contain a comma" $name) }}{{ end -}}
{{ printf "%s=%s" $name $value | replace "$" "$$" }},
{{- end -}}
zone=$(POD_ZONE)
{{- end -}}
