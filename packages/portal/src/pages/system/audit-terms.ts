// The names of the audit log's operations and resource types. An unknown one is shown as it is.

import {
  type AuditOperation,
  type AuditResourceType,
  auditOperations,
  auditResourceTypes,
} from "@sampan/registry/schema";
import { defineMessages } from "../../i18n/messages.ts";

const englishOperations: Record<AuditOperation, string> = {
  create: "Create",
  update: "Update",
  delete: "Delete",
  purge: "Delete permanently",
  pull: "Pull",
  scan: "Scan",
  replicate: "Replicate",
  retention: "Apply retention",
  fail: "Fail",
  login: "Sign in",
  logout: "Sign out",
  enable: "Enable",
  disable: "Disable",
  warn: "Warning",
  exceed: "Exceeded",
};

const englishTypes: Record<AuditResourceType, string> = {
  "access-token": "Access token",
  artifact: "Artifact",
  "artifact-label": "Artifact label",
  backup: "Backup",
  configuration: "Configuration",
  "cve-allowlist": "CVE allowlist",
  "immutable-tag": "Immutable tag rule",
  job: "Job",
  key: "Key",
  label: "Label",
  member: "Member",
  project: "Project",
  "pull-policy": "Pull policy",
  quota: "Quota",
  registry: "Registry",
  replication: "Replication",
  "preheat-instance": "Preheat instance",
  "preheat-policy": "Preheat policy",
  "replication-policy": "Replication rule",
  repository: "Repository",
  request: "API request",
  "retention-policy": "Retention policy",
  robot: "Robot",
  role: "Role",
  scanner: "Scanner",
  schedule: "Schedule",
  "system-policy": "System policy",
  tag: "Tag",
  "trusted-signer": "Trusted signer",
  user: "User",
  "user-group": "User group",
  "vex-document": "VEX document",
  "health-finding": "Health finding",
  block: "Blocked image",
  "health-mute": "Muted finding",
  "webhook-policy": "Webhook",
  "workload-identity": "Workload identity",
};

const operationText = defineMessages("audit-operations", englishOperations, {
  create: "创建",
  update: "更新",
  delete: "删除",
  purge: "永久删除",
  pull: "拉取",
  scan: "扫描",
  replicate: "复制",
  retention: "执行保留策略",
  fail: "失败",
  login: "登录",
  logout: "退出登录",
  enable: "启用",
  disable: "禁用",
  warn: "警告",
  exceed: "超出配额",
}).text;

const typeText = defineMessages("audit-types", englishTypes, {
  "access-token": "访问令牌",
  artifact: "制品",
  "artifact-label": "制品标签",
  backup: "备份",
  configuration: "配置",
  "cve-allowlist": "CVE 特赦名单",
  "immutable-tag": "不可变 Tag 规则",
  job: "任务",
  key: "密钥",
  label: "标签",
  member: "成员",
  project: "项目",
  "pull-policy": "拉取策略",
  quota: "配额",
  registry: "仓库",
  replication: "复制",
  "preheat-instance": "预热实例",
  "preheat-policy": "预热策略",
  "replication-policy": "复制规则",
  repository: "镜像仓库",
  request: "API 请求",
  "retention-policy": "保留策略",
  robot: "机器人账户",
  role: "角色",
  scanner: "扫描器",
  schedule: "定时计划",
  "system-policy": "系统策略",
  tag: "Tag",
  "trusted-signer": "受信任的签名者",
  user: "用户",
  "user-group": "用户组",
  "vex-document": "VEX 文档",
  "health-finding": "健康问题",
  block: "镜像封禁",
  "health-mute": "问题静默",
  "webhook-policy": "Webhook",
  "workload-identity": "工作负载身份",
}).text;

export function operationName(operation: string): string {
  const known = auditOperations.find((name) => name === operation);
  return known === undefined ? operation : operationText(known);
}

export function resourceTypeName(type: string): string {
  const known = auditResourceTypes.find((name) => name === type);
  return known === undefined ? type : typeText(known);
}
