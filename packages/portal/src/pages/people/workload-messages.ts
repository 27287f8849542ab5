// The messages of the dialogs for workload identity rules.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText: useWorkloadText } = defineMessages(
  "workload",
  {
    title: "Workload identity",
    titleOf: "Workload identity of {{name}}",
    hint:
      "A CI job or a pod whose OIDC token matches a rule can log in as this robot, " +
      "with the token as its password.",
    noRules: "No rules",
    noRulesHint: "This robot can log in only with its secret.",
    newRule: "New rule",
    editRule: "Edit {{name}}",
    deleteRule: "Delete rule",
    deleteWarning: "Jobs that log in through the rule {{name}} will lose access.",
    deleted: "Rule deleted",
    nameHint: "Letters (a-z), digits, dots, hyphens and underscores, such as github-main",
    nameTaken: "A rule with this name already exists",
    issuer: "Issuer",
    issuerHint: "The token's iss claim",
    audience: "Audience",
    audienceHint: "The token's aud claim. Use a value that only this registry accepts.",
    claims: "Required claims",
    claimsHint:
      "One NAME=PATTERN per line, where * matches any text. Repeat a claim to allow several " +
      "values. One claim must name your account at the issuer.",
    claimsInvalid: "Enter one NAME=PATTERN per line",
    keySet: "Key set (optional)",
    keySetHint:
      "The issuer's public keys as JWKS. Needed only if the registry cannot reach the issuer.",
    keySetInvalid: 'Enter a JSON object with a list of "keys"',
  },
  {
    title: "工作负载身份",
    titleOf: "{{name}} 的工作负载身份",
    hint: "如果 CI 任务或 Pod 的 OIDC 令牌符合某条规则，即可将令牌用作密码，以此机器人的身份登录。",
    noRules: "暂无规则",
    noRulesHint: "此机器人只能使用其密钥登录。",
    newRule: "新建规则",
    editRule: "编辑 {{name}}",
    deleteRule: "删除规则",
    deleteWarning: "通过规则 {{name}} 登录的任务将失去访问权限。",
    deleted: "规则已删除",
    nameHint: "可使用英文字母、数字、点、连字符和下划线，例如 github-main",
    nameTaken: "已存在同名规则",
    issuer: "颁发者",
    issuerHint: "令牌的 iss 声明",
    audience: "受众",
    audienceHint: "令牌的 aud 声明。请使用仅本仓库接受的值。",
    claims: "必需的声明",
    claimsHint:
      "每行一条“名称=模式”，* 匹配任意文本。重复同一声明可允许多个值。必须有一条声明指明你在颁发者处的账户。",
    claimsInvalid: "请每行输入一条“名称=模式”",
    keySet: "密钥集（可选）",
    keySetHint: "颁发者的公钥（JWKS 格式）。仅在仓库无法访问颁发者时需要。",
    keySetInvalid: '请输入包含 "keys" 列表的 JSON 对象',
  },
);
