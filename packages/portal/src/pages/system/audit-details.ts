// Translates the details of an audit entry. Others, such as a block's reason, stay as they are.

import { defineMessages } from "../../i18n/messages.ts";

/** Each key is the registry's text, with `#` for its number. */
const english = {
  "second factor set up": "Second factor set up",
  "second factor removed": "Second factor removed",
  "recovery codes replaced": "Recovery codes replaced",
  "recovery code used, # left": "Recovery code used, {{number}} left",
  "password changed": "Password changed",
  "new secret": "New secret",
  disabled: "Disabled",
  "disabled in the recycle bin": "Disabled in the recycle bin",
  restored: "Restored",
  permanently: "Deleted permanently",
  failed: "Failed",
  stopped: "Stopped",
  "execution #": "Execution #{{number}}",
  "succeeded in execution #": "Succeeded in execution #{{number}}",
  "failed in execution #": "Failed in execution #{{number}}",
  "stopped in execution #": "Stopped in execution #{{number}}",
  "delivery #": "Delivery #{{number}}",
  sampanEvictNode: "Node evicted",
  sampanReadmitNode: "Node readmitted",
  sampanCreateJoinToken: "Join token created",
  sampanRunScheduledBackup: "Backup requested",
};

const { text } = defineMessages("audit-details", english, {
  "second factor set up": "已设置双重验证",
  "second factor removed": "已移除双重验证",
  "recovery codes replaced": "已更换恢复码",
  "recovery code used, # left": "已使用恢复码，剩余 {{number}} 个",
  "password changed": "已修改密码",
  "new secret": "已更换密钥",
  disabled: "已禁用",
  "disabled in the recycle bin": "已在回收站中禁用",
  restored: "已恢复",
  permanently: "已永久删除",
  failed: "失败",
  stopped: "已停止",
  "execution #": "执行 #{{number}}",
  "succeeded in execution #": "在执行 #{{number}} 中成功",
  "failed in execution #": "在执行 #{{number}} 中失败",
  "stopped in execution #": "在执行 #{{number}} 中停止",
  "delivery #": "投递 #{{number}}",
  sampanEvictNode: "已驱逐节点",
  sampanReadmitNode: "已重新接纳节点",
  sampanCreateJoinToken: "已创建加入令牌",
  sampanRunScheduledBackup: "已请求备份",
});

export function detailsText(details: string): string {
  const key = details.replace(/\d+/, "#");
  const number = /\d+/.exec(details)?.[0] ?? "";
  return Object.hasOwn(english, key) ? text(key as keyof typeof english, { number }) : details;
}
