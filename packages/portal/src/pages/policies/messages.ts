// Messages about the defaults and minimums of all projects.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "policies",
  {
    policies: "Project policies",
    minimums: "Minimums",
    defaults: "Defaults",
    minimumsHint:
      "These apply to every project at once, in addition to its own policies. No project can weaken them.",
    defaultsHint:
      "A new project starts with a copy of these, and can change it. Existing projects stay as they are.",
    immutable_rules: "Immutable tags",
    retention_rules: "Retention",
    minimums_immutable_rules: "Proxy caches and the tags of signatures are exempt.",
    defaults_immutable_rules: "Proxy caches do not get these rules.",
    minimums_retention_rules:
      "Every project's retention keeps these artifacts. These rules delete nothing.",
    defaults_retention_rules:
      "A run deletes what no rule retains. Imported, applied and replicated projects are exempt.",
    addRule: "Add rule",
    noRules: "No rules",
    removeRule: "Remove rule",
    schedule: "Schedule",
    enforced: "Set for all projects by a system administrator",
    auto_scan: "Images are scanned on push.",
    auto_sbom_generation: "An SBOM is generated on push.",
    prevent_vul: "Vulnerable and unscanned images are blocked. Lowest severity: {{severity}}.",
    any: "any",
    prevent_vul_kernel_headers: "Kernel vulnerabilities in header packages count.",
    prevent_vul_fixable_only: "Only findings with a fix count.",
    prevent_vul_grace_hours: "The grace period is {{hours}} h.",
    noAllowlist: "The project's own allowlist does not lift this.",
    noVex: "The project's VEX documents do not lift this.",
    enable_content_trust_cosign:
      "Pulls need a cosign signature. If the system has signers, only those count.",
    enable_content_trust:
      "Pulls need a notation signature. If the system has signers, only those count.",
  },
  {
    policies: "项目策略",
    minimums: "最低要求",
    defaults: "默认设置",
    minimumsHint: "这些要求立即对所有项目生效，并与项目自己的策略同时执行。任何项目都无法放宽。",
    defaultsHint: "新项目以这些设置的副本开始，并可自行修改。现有项目不受影响。",
    immutable_rules: "不可变标签",
    retention_rules: "保留策略",
    minimums_immutable_rules: "代理缓存和签名的标签不受此限制。",
    defaults_immutable_rules: "代理缓存不会获得这些规则。",
    minimums_retention_rules: "所有项目的保留策略都会保留这些制品。这些规则不会删除任何内容。",
    defaults_retention_rules:
      "执行时会删除未被任何规则保留的内容。通过导入、复制或 apply 创建的项目不会获得这些规则。",
    addRule: "添加规则",
    noRules: "没有规则",
    removeRule: "移除规则",
    schedule: "执行计划",
    enforced: "系统管理员为所有项目设置的要求",
    auto_scan: "推送时扫描镜像。",
    auto_sbom_generation: "推送时生成 SBOM。",
    prevent_vul: "阻止存在漏洞和未扫描的镜像。最低严重级别：{{severity}}。",
    any: "任意",
    prevent_vul_kernel_headers: "头文件包中的内核漏洞也计入。",
    prevent_vul_fixable_only: "仅计入已有修复版本的漏洞。",
    prevent_vul_grace_hours: "宽限期为 {{hours}} 小时。",
    noAllowlist: "项目自己的白名单不能豁免此要求。",
    noVex: "项目的 VEX 文档不能豁免此要求。",
    enable_content_trust_cosign: "拉取需要 cosign 签名。如果系统设有签名者，则仅认可这些签名者。",
    enable_content_trust: "拉取需要 notation 签名。如果系统设有签名者，则仅认可这些签名者。",
  },
);
