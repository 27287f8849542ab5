// The intended differences, as patterns for `REQUEST .FIELD: Harbor VALUE, Sampan VALUE`. Those that
// users must act on are also in docs/reference/differences.md.

const released = "scripts for earlier releases rely on it";

export const intended: readonly (readonly [RegExp, reason: string])[] = [
  [/\.status: Harbor 422, Sampan 400/, "every invalid request gets 400"],
  [/^POST \/replication\/policies #3 \.status.*400$/, "Harbor's specification has no 404 here"],
  [/\.(labels|accessories|references|urls|values): Harbor null, Sampan nothing$/, released],
  [/\.last_trigger_time: Harbor "zero time", Sampan nothing$/, released],
  [/\.oidc_provider_name: Harbor "(string)?", Sampan nothing$/, released],
  [/\.job_status: Harbor "Running", Sampan "Pending"$/, released],
  [/^POST \S+members .*status: Harbor 404, Sampan 400$/, released],
  [/\/none\/artifacts \.status: Harbor 404, Sampan 200$/, released],
  [/^GET \/permissions \.body\.role:/, "custom roles have an API of their own"],
  [/Harbor (500, Sampan 40[49]|"UNKNOWN")/, "a client's mistake is not a server error"],
  [/(\$member #2|\$group #2|:none) \.status.*404$/, "a missing object is 404"],
  [/(tags\?|repositories\?|policies\S+)page=1 \.body\.\d:/, "the default order is by name or ID"],
  [/^GET \/labels\S+owner_id=1 \.(total|body)/, "a filter is never ignored"],
  [/\$p\/logs \.(total|body)/, "the old audit log routes show the current log"],
  [/\.auth_header:/, "secrets are never returned"],
  [/_registry\.credential\.|\.provider:/, "logins and addresses need their own permission"],
  [/(push \S+src|pull \S+dest)_registry\.(url|insecure):/, "there is no internal address"],
  [/\.(effect|ldap_group_dn):/, "a field that can have no effect is not stored"],
  [/\$cache \S+retention_id:/, "a proxy cache deletes nothing by default"],
  [/scanner \.body\.(is_default|capabilities):/, "there is a built-in scanner"],
  [/\/info \S+2\.values:/, "every type of registry may hold artifacts"],
  [/ref\.owner_name:|search\S+ \S+allowlist\.items:|cwe_ids:/, "Harbor leaves the field blank"],
  [/CVEAllowlist.* \.body\.id:|OsFeatures:/, "Harbor's internals are not imitated"],
  [
    /preheat\/(providers .*|\S+executions #2 \S+extra_attrs.*)nothing$/,
    "only Harbor's portal shows it",
  ],
];
