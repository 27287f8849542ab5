// Messages of the section about the scrub.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "scrub",
  {
    title: "Scrub",
    description: "The scrub verifies the stored content in the background, at up to {{rate}}/s.",
    start: "Scrub now",
    started: "The scrub has started",
    none: "No scrub has run yet.",
    next: "Next scrub: {{time}}",
    unscheduled: "No scrub is scheduled.",
    ended: "Ended",
    depth: "Compares",
    full: "Digests",
    size: "Sizes",
    checked: "Checked",
    damaged: "Damaged",
    skipped: "Skipped",
  },
  {
    title: "数据巡检",
    description: "巡检在后台校验已存储的内容，速度最高为 {{rate}}/s。",
    start: "立即巡检",
    started: "巡检已开始",
    none: "尚未运行过巡检。",
    next: "下次巡检：{{time}}",
    unscheduled: "未设置定时巡检。",
    ended: "结束时间",
    depth: "比对内容",
    full: "摘要",
    size: "大小",
    checked: "已检查",
    damaged: "已损坏",
    skipped: "已跳过",
  },
);
