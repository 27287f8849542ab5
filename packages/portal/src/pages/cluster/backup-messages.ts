// Messages of the page about backups.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "backups",
  {
    title: "Backups",
    description: "A backup holds the metadata, images, keys and settings of one point in time.",
    runningSince: "A backup has been running since {{time}}.",
    scheduled: "Scheduled backups",
    settings: "To {{destination}} · {{cron}} (UTC)",
    keepsAll: "keeps all",
    keeps: "keeps the newest {{keep}}",
    unencrypted:
      "These backups are not encrypted, and contain the registry's keys. Set " +
      "--backup-passphrase-file.",
    noSchedule:
      "No backups are scheduled. Set backup.enabled in the Helm chart, or start the registry like " +
      "this:",
    backUpNow: "Back up now",
    requested: "Starting",
    backUpHint: "This starts the scheduled backup to {{destination}}.",
    prunes: "Afterwards it deletes all backups there except the newest {{keep}}.",
    backUpElsewhere:
      "This registry has no schedule. If another registry of this installation has one, that " +
      "backup starts, and deletes the backups that it does not keep. Its response can take 25 seconds.",
    backUpRequested: "The backup was requested",
    manual: "Manual backups",
    manualHint: "The results that this command has reported.",
    lastSuccess: "Last success",
    lastFailure: "Last failure",
    next: "Next backup",
    nextRetry: "Next attempt",
    failing_one: "The last backup failed",
    failing_other: "The last {{count}} attempts failed",
  },
  {
    title: "备份",
    description: "备份包含某一时刻的元数据、镜像、密钥和设置。",
    runningSince: "有一个备份自 {{time}} 起正在运行。",
    scheduled: "定时备份",
    settings: "目标 {{destination}} · {{cron}}（UTC）",
    keepsAll: "保留全部",
    keeps: "保留最新的 {{keep}} 个",
    unencrypted: "这些备份未加密，且包含仓库的密钥。请设置 --backup-passphrase-file。",
    noSchedule: "未设置定时备份。请在 Helm Chart 中设置 backup.enabled，或使用以下命令启动仓库：",
    backUpNow: "立即备份",
    requested: "即将开始",
    backUpHint: "将立即启动目标为 {{destination}} 的定时备份。",
    prunes: "完成后会删除该位置除最新 {{keep}} 个之外的所有备份。",
    backUpElsewhere:
      "此仓库未设置定时备份。" +
      "如果同一部署中的其他仓库已设置，将启动该备份，并删除其不再保留的备份。等待其响应最多需要 25 秒。",
    backUpRequested: "已请求备份",
    manual: "手动备份",
    manualHint: "以下命令上报的结果。",
    lastSuccess: "上次成功",
    lastFailure: "上次失败",
    next: "下次备份",
    nextRetry: "下次重试",
    failing: "最近 {{count}} 次备份失败",
  },
);
