# Every kind of object. The tests replace the address 127.0.0.1:1 with that of their own server.
settings:
  project_creation_restriction: adminonly
  robot_name_prefix: bot_
  storage_per_project: 50 GB
  ldap_url: ldap://127.0.0.1:1
  ldap_search_dn: cn=search,dc=example
  ldap_search_password: {env: SECRET}
  ldap_start_tls: true
  ldap_nested_groups: true
cve_allowlist:
  expires: 2099-01-31
  cves: [CVE-2024-3094, CVE-2023-45853]
  until: {CVE-2025-0001: 2098-06-30 12:00}
  reasons: {CVE-2025-0001: The parser is never called}
schedules:
  gc: {schedule: weekly, delete_untagged: yes}
  scan_all: {schedule: 0 3 * * *}
  audit_purge: {schedule: daily, older_than: 90 days, events: [pull_artifact]}
users:
  - {name: alice, email: alice@example.com, admin: true, password: {env: SECRET}}
  - {name: bob, email: bob@example.com, real_name: Bob Müller, comment: left, enabled: false}
groups:
  - {name: qa}
  - {name: devs, dn: "CN=Devs, DC=example"}
labels:
  - {name: approved, color: "#00AB9A", description: "on\e[2J\u202e\r\n two"}
registries:
  - name: site-b
    type: harbor
    url: http://127.0.0.1:1/
    username: mirror
    password: {env: SECRET}
scanners:
  - {name: acme, url: "http://127.0.0.1:1", auth: bearer, credential: {env: SECRET}}
default_scanner: acme
preheat_instances:
  - {name: fly, vendor: dragonfly, url: "http://127.0.0.1:1", auth: oauth, credential: {env: SECRET}}
signers:
  - name: release
    public_key: &key |
      -----BEGIN PUBLIC KEY-----
      MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAE5WnLsT2kn5CtEbWhrXY1qh7zkPUm
      LvoMEkgFk9/ESERKvwryvNtZqte3gv1R8zfVee+uc6a76R/AysmcI+BlqA==
      -----END PUBLIC KEY-----
roles:
  - {name: releaser, description: Pushes and scans, permissions: [repository:push, scan:create]}
overrides:
  - name: library/nginx
projects:
  - name: library
    public: true
    scanner: Sampan
  - name: "2024"
    proxy_cache: site-b
    quota: unlimited
    metadata: {proxy_speed_kb: 1000, proxy_cache_size_limit: 1.5GiB}
  - name: shop
    quota: 10GiB
    metadata:
      prevent_vul: true
      severity: High
      auto_scan: false
      reuse_sys_cve_allowlist: false
    cve_allowlist: {cves: CVE-2022-0001}
    members:
      - {user: alice, role: maintainer}
      - {group: devs, role: releaser, repositories: [web/**, api]}
      - {group: qa, role: limited-guest}
    robots:
      - name: ci
        duration: never
        secret: {env: SECRET}
        permissions: [repository:push, repository:pull]
        repositories: [web/**, api]
        workload_identities:
          - name: main
            issuer: https://127.0.0.1:1
            audience: sampan
            claims: {sub: "repo:acme/shop:ref:refs/heads/main"}
    labels:
      - name: tested
    signers:
      - {name: team, public_key: *key}
    immutability:
      - tags: v*
      - {tags: 1.10, exclude_repositories: scratch/**, enabled: false}
    retention:
      schedule: daily
      rules:
        - last_pushed: 10
        - {pulled_within: 2w, exclude_tags: tmp-*, untagged: true}
        - {always: true, tags: v*, exclude_tags: "*-rc", and: [{exclude_tags: "*-beta"}]}
        - {last_versions: 3, tags: "semver:>=1, <3", labels: [tested, approved], expiry: true}
        - {always: true, repositories: "regex:ap{1,2}", exclude_labels: tested}
    webhooks:
      - name: deploy
        events: [push_artifact, DELETE_ARTIFACT]
        targets:
          - {url: "http://127.0.0.1:1/hook", format: CloudEvents, auth_header: {env: SECRET}}
          - slack: {env: SLACK}
    preheat:
      - {name: web, instance: fly, tags: v*, labels: tested, schedule: hourly, scope: all_peers}
robots:
  - name: auditor
    permissions: audit-log:list
    projects:
      "*": repository:pull
      shop: [artifact:list]
    project_repositories:
      shop: api
replication:
  - name: to-b
    to: site-b
    repositories: shop/**
    exclude_tags: tmp-*
    labels: approved
    platforms: [linux/arm64, linux/x86_64]
    on_push: true
    deletion: true
    rate_limit: 10MB/s
    enabled: false
  - {name: from-b, from: site-b, namespace: library, flatten: all, override: false, schedule: 30 2 1 1 *}
project_defaults:
  metadata: {auto_sbom_generation: true}
  immutability: [{tags: stable}]
  retention: {schedule: weekly, rules: [{last_pushed: 20}]}
project_minimums:
  metadata: {enable_content_trust: true, content_trust_audit_only: true}
  immutability: [{tags: release-*}, {tags: lts-*}]
  retention: {rules: [{pushed_within: 7d}]}
webhooks:
  - name: operations
    events: [BACKUP_FAILED, ROBOT_EXPIRING]
    targets: [{teams: {env: SLACK}}, {slack: {env: SLACK}, format: Message}]
