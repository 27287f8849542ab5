// The display names of the resources and actions in permissions, in display order.

import { defineMessages } from "../../i18n/messages.ts";

const english = {
  repository: "Repositories",
  artifact: "Artifacts",
  tag: "Tags",
  accessory: "Accessories",
  "artifact-addition": "Artifact details",
  "artifact-label": "Labels on artifacts",
  scan: "Scans",
  sbom: "SBOMs",
  label: "Labels",
  "immutable-tag": "Immutable tags",
  project: "Projects",
  metadata: "Project settings",
  configuration: "Security settings",
  member: "Members",
  robot: "Robots",
  quota: "Quotas",
  log: "Project audit log",
  "audit-log": "Audit log",
  scanner: "Scanners",
  "export-cve": "CVE export",
  "tag-retention": "Tag retention",
  "notification-policy": "Webhooks",
  "preheat-policy": "Preheat policies",
  "preheat-instance": "Preheat instances",
  catalog: "Catalog",
  registry: "Registries",
  replication: "Replication runs",
  "replication-policy": "Replication rules",
  "replication-adapter": "Replication adapters",
  "scan-all": "Scan all",
  "security-hub": "Security overview",
  running: "Running images",
  block: "Blocked images",
  "garbage-collection": "Garbage collection",
  "purge-audit": "Audit log cleanup",
  "jobservice-monitor": "Job queues",
  "system-volumes": "Storage capacity",
  user: "Users",
  "user-group": "User groups",
  "ldap-user": "LDAP users",
  pull: "Pull",
  push: "Push",
  list: "List",
  read: "Read",
  create: "Create",
  update: "Update",
  delete: "Delete",
  stop: "Stop",
  operate: "Run",
};

const { useText } = defineMessages("permissions", english, {
  repository: "镜像仓库",
  artifact: "制品",
  tag: "Tag",
  accessory: "附件",
  "artifact-addition": "制品附加信息",
  "artifact-label": "制品标签",
  scan: "扫描",
  sbom: "SBOM",
  label: "标签",
  "immutable-tag": "不可变 Tag",
  project: "项目",
  metadata: "项目元数据",
  configuration: "安全设置",
  member: "成员",
  robot: "机器人账户",
  quota: "配额",
  log: "项目日志",
  "audit-log": "审计日志",
  scanner: "扫描器",
  "export-cve": "导出 CVE",
  "tag-retention": "Tag 保留",
  "notification-policy": "Webhook",
  "preheat-policy": "预热策略",
  "preheat-instance": "预热实例",
  catalog: "镜像目录",
  registry: "仓库管理",
  replication: "复制任务",
  "replication-policy": "复制规则",
  "replication-adapter": "复制适配器",
  "scan-all": "扫描全部",
  "security-hub": "安全中心",
  running: "运行中的镜像",
  block: "已封禁的镜像",
  "garbage-collection": "垃圾清理",
  "purge-audit": "日志清理",
  "jobservice-monitor": "任务队列",
  "system-volumes": "存储容量",
  user: "用户",
  "user-group": "用户组",
  "ldap-user": "LDAP 用户",
  pull: "拉取",
  push: "推送",
  list: "列出",
  read: "读取",
  create: "创建",
  update: "更新",
  delete: "删除",
  stop: "停止",
  operate: "运行",
});

const order = Object.keys(english);

/** Returns a function that names a resource or an action. An unknown one keeps its API name. */
export function usePermissionName(): (word: string) => string {
  const t = useText();
  return (word) => (order.includes(word) ? t(word as keyof typeof english) : word);
}

/** Groups `resource:action` permissions by resource. */
export function byResource(
  permissions: readonly string[],
): { resource: string; actions: string[] }[] {
  const inOrder = (words: readonly string[]): string[] =>
    [...new Set(words)].sort((a, b) => order.indexOf(a) - order.indexOf(b));
  const pairs = permissions.map((permission) => permission.split(":"));
  return inOrder(pairs.map(([resource = ""]) => resource)).map((resource) => ({
    resource,
    actions: inOrder(pairs.flatMap(([own, action = ""]) => (own === resource ? action : []))),
  }));
}
