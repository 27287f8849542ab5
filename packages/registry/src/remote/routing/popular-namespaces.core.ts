// Widely used namespaces of Docker Hub. They count as mirrored before their first pull, because a new
// mirror has no history yet, and Docker Hub is never asked about a project's name.

export const popularNamespaces: ReadonlySet<string> = new Set(
  `adguard alpine amazon amd64 anchore apache aquasec argoproj arm32v7 arm64v8 atlassian bitnami
  bitnamicharts bitnamilegacy bitnamisecure calico certbot cilium cimg circleci clickhouse cloudflare
  cockroachdb confluentinc coredns curlimages cypress datadog docker dockerhub elastic envoyproxy
  falcosecurity flannel fluent fluxcd gitea gitlab goharbor golangci google grafana hashicorp
  homeassistant istio jaegertracing jenkins jetbrains jupyter keycloak kindest kiwigrid kong
  kubernetesui linuxserver localstack longhornio minio moby mongodb mysql natsio newrelic nginx nginxinc
  nvidia ollama openpolicyagent opensearchproject otel percona pihole pingcap portainer prom pytorch
  rancher redhat redis renovate rocm rook selenium sonarsource sonatype tensorflow testcontainers
  timberio timescale tonistiigi traefik ubuntu valkey velero victoriametrics vllm weaveworks`.split(
    /\s+/,
  ),
);
