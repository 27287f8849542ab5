// Renders docs/reference/configuration.md from the tables of settings. Pure.

import { agentSettings } from "./agent-settings.ts";
import { kvSettings } from "./kv-settings.ts";
import { settings } from "./settings.ts";
import { environmentNameOf, flagOf, type Setting, type SettingsTable } from "./table.ts";

export function renderReference(): string {
  return [
    opening,
    "## Registry and supernode settings",
    "",
    ...sections(settings),
    agentOpening,
    ...sections(agentSettings),
    kvOpening,
    ...sections(kvSettings),
    closing,
  ].join("\n");
}

const opening = `# Configuration

<!-- Generated from packages/server/src/config by: npm test -- --rewrite reference -->

Sampan runs without any configuration. Each setting can be given in three ways, in order of rising
precedence:

1. in a YAML file, named by \`--config FILE\` or \`SAMPAN_CONFIG\`;
2. as an environment variable (an empty variable counts as not set);
3. as a flag.

\`adminListen\` in the file is \`SAMPAN_ADMIN_LISTEN\` in the environment and \`--admin-listen\` as a
flag. See [How values are written](#how-values-are-written) for the accepted forms.

The process does not start if a value is invalid, a flag or a name in the file is unknown, or a
variable looks like a misspelled setting. The error names the file and line, the variable or the
flag. A setting that the process does not use, such as \`supernodeCache\` without a supernode, causes
a warning. S3 or Azure settings without that storage, and \`store…\` TLS settings without a cluster,
are errors.

\`\`\`yaml
data: /var/lib/sampan
listen: 0.0.0.0:8080
externalUrl: https://registry.example.com
trustedProxies:
  - 10.0.3.0/24
  - 127.0.0.1
logFormat: json
\`\`\`
`;

const agentOpening = `## Agent settings

These apply to \`sampan agent join\` and \`sampan serve agent\`.
`;

const kvOpening = `## Key-value store settings

These apply to \`sampan kv up\`, \`sampan serve kv\` and \`sampan serve pd\`.
`;

const closing = `## How values are written

Units and keywords are case-insensitive, and whitespace around a value is ignored. Sizes, durations
and dates in the arguments of other commands have the same forms.

- **size**: \`50G\`, \`50Gi\`, \`50GiB\`, \`50gb\`, \`1.5 TiB\`, \`512B\`. \`K\`, \`Ki\` and \`KiB\`
  are 1024 bytes; \`KB\` is 1000. Likewise \`M\`, \`G\`, \`T\` and \`P\`. Only 0 needs no unit.
- **duration**: \`500ms\`, \`30s\`, \`1h30m\`, \`1.5h\`, \`30d\`, \`2w\`, \`30 days\`. A day is 24
  hours. Months, years and the ambiguous \`M\` are rejected. Only 0 needs no unit.
- **boolean**: \`true\`, \`yes\`, \`on\`, \`1\`; \`false\`, \`no\`, \`off\`, \`0\`. A flag without a
  value is \`true\`.
- **date**: \`2026-01-31\`, \`2026-01-31 08:00\`, \`2026-01-31T08:00:00+01:00\`. UTC unless a zone
  follows. A date alone is midnight. The date must exist.
- **address**: \`10.0.0.5:8080\`, \`[::1]:8080\`, \`:8080\`. No host means all interfaces. Port 0
  picks a free port. In YAML, quote an IPv6 address: \`"[::1]:8080"\`.
- **list**: \`10.0.0.0/8, fd00::/8\`, \`none\`. Separate items with commas or whitespace, or write a
  YAML list. \`none\` and \`[]\` are empty. A list of \`NAME=VALUE\` may also be a YAML mapping.
- **path**: \`/var/lib/sampan\`, \`~/sampan\`, \`tls/cert.pem\`. A relative path starts at the
  working directory. \`~/\` is the home directory, unless the literal path exists. Variables are not
  expanded.
- **secret**: Trailing line endings and a leading byte order mark (BOM) are removed. Spaces are part
  of the secret. Every secret can be read from a file instead: add \`_FILE\` to the variable or
  \`File\` to the name, or use the flag that ends in \`-file\`. The file has one line and at most
  16 KiB, and most can be [rotated without a restart](credentials.md). Giving both the secret and its file
  is an error.

The configuration file (at most 1 MiB) and PEM files (at most 16 MiB) may be UTF-8, with or without a
BOM, or UTF-16 with a BOM, and may have any line ending. In the configuration file, YAML anchors and
aliases work, and \`~\` or \`null\` selects the default.
`;

function sections(table: SettingsTable): string[] {
  return Object.entries(table).flatMap(([name, setting]) => section(name, setting));
}

function section(name: string, setting: Setting<unknown>): string[] {
  const { absent, default: fallback, description, kind } = setting;
  const flag = setting.flag
    ? `flag \`${flagOf(name)}\``
    : "no flag, because other users can see command lines";
  return [
    `### \`${name}\``,
    "",
    description,
    "",
    `- ${kind.name}: ${kind.allowed}`,
    `- default: ${fallback === null ? absent : `\`${fallback}\``}`,
    `- environment \`${environmentNameOf(name)}\`, ${flag}`,
    "",
  ];
}
