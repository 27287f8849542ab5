// The messages about the text of an allowlist, which may be one of Trivy's ignore files.

import { defineMessages } from "../../../i18n/messages.ts";

export const { useText: useAllowlistText } = defineMessages(
  "allowlist",
  {
    trivyHint:
      "You can also paste a .trivyignore or .trivyignore.yaml. " +
      "Add exp:YYYY-MM-DD after an ID to give it its own expiry.",
    atLine: "Line {{line}}: {{problem}}",
    "several-ids": "“{{text}}” mixes IDs and other text. Start a comment with #.",
    "invalid-expiry": "“{{text}}” has no valid expiry. Write one date as YYYY-MM-DD.",
    restricted:
      "{{text}} is limited to paths or purls, but an allowlist applies to every package. " +
      "Remove the entry or its limit, or use a VEX statement.",
    "unknown-field": "Unknown field “{{text}}”",
    "invalid-yaml": "Invalid YAML: {{text}}",
    "too-long": "The text is too long",
    skipped: "These are not vulnerabilities, and will not be saved: {{ids}}",
    reason: "Reason",
    reasonHint: "Everyone who can read the allowlist or an affected image's report can see it.",
    expires: "Expires",
    expired: "Expired",
    entryExpiryHint:
      "After this day it counts against the pull policy again. Leave it empty for no expiry.",
    scope: "Applies to",
    scopeProject: "Every image in {{project}}",
    scopeSystem: "Every project that uses the system's allowlist",
    switches:
      "This project uses the system's allowlist, and will use its own instead. " +
      "The system's entries will no longer exempt its images.",
    revives: "These entries of its own list will apply too: {{ids}}",
    copySystem:
      "Copy the system's current entries ({{number}}) to the project's list. " +
      "The copies stay if the system's list drops them.",
    needsSystem:
      "Only the system's allowlist exempts a finding from the minimum policy for all projects.",
    listEnds: "The whole allowlist expires on {{time}}, and this entry with it.",
    listEnded: "The whole allowlist expired on {{time}}. Renew it first, on the Security page.",
    allow: "Add to allowlist",
  },
  {
    trivyHint:
      "也可以粘贴 .trivyignore 或 .trivyignore.yaml 的内容。在 ID 后添加 exp:YYYY-MM-DD 可单独设置有效期。",
    atLine: "第 {{line}} 行：{{problem}}",
    "several-ids": "“{{text}}” 混合了 ID 和其他文本。注释请以 # 开头。",
    "invalid-expiry": "“{{text}}” 的有效期无效。请按 YYYY-MM-DD 格式填写一个日期。",
    restricted:
      "{{text}} 仅适用于指定的路径或 purl，但名单对所有组件生效。请删除该条目或其限制，或改用 VEX 声明。",
    "unknown-field": "未知字段“{{text}}”",
    "invalid-yaml": "YAML 无效：{{text}}",
    "too-long": "文本过长",
    skipped: "以下条目不是漏洞，不会保存：{{ids}}",
    reason: "理由",
    reasonHint: "能查看名单或受影响镜像报告的人都能看到。",
    expires: "到期时间",
    expired: "已过期",
    entryExpiryHint: "该日期之后，此漏洞将重新受拉取策略约束。留空表示永不过期。",
    scope: "适用范围",
    scopeProject: "{{project}} 中的所有镜像",
    scopeSystem: "使用系统特赦名单的所有项目",
    switches:
      "此项目当前使用系统特赦名单，之后将改用自己的名单。系统名单的条目将不再对其镜像生效。",
    revives: "其自有名单中的以下条目也将生效：{{ids}}",
    copySystem:
      "将系统名单当前的条目（{{number}} 个）复制到项目名单。系统名单删除这些条目后，副本仍会保留。",
    needsSystem: "只有系统特赦名单才能使漏洞不受全局最低策略的约束。",
    listEnds: "整个名单将于 {{time}} 过期，此条目届时一并失效。",
    listEnded: "整个名单已于 {{time}} 过期。请先在安全页面续期。",
    allow: "加入特赦名单",
  },
);
