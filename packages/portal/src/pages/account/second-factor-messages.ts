// The messages of the second factor.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText: useFactorText, text: factorText } = defineMessages(
  "secondFactor",
  {
    title: "Second factor",
    offHint: "Protect your account with codes from an authenticator app.",
    onHint: "Signing in needs a code. Recovery codes left: {{left}}.",
    setUp: "Set up a second factor",
    next: "Continue",
    scan: "Scan this with an authenticator app, or type in the key. Then enter the app's code.",
    qr: "QR code of the key",
    copyKey: "Copy key",
    tokenWarning:
      "Docker, scripts, backup jobs and the Helm chart's configuration job will then need an access " +
      "token in place of your password. Existing tokens keep working.",
    code: "Code",
    codeHint: "From your authenticator app, or a recovery code.",
    wrongCode: "The code is wrong or was already used. The registry's clock shows {{time}}.",
    enable: "Turn on",
    disable: "Turn off",
    disableHint: "This signs you out. To move to a new phone, turn it off and set it up again.",
    renew: "Replace recovery codes",
    renewHint: "The old recovery codes will stop working.",
    recoveryCodes: "Recovery codes",
    recoveryHint:
      "Keep them in a safe place. They are shown only now, and each replaces the app once.",
    saved: "I have saved them",
    reset: "Reset second factor",
    resetWarning: "The password of {{name}} will be enough to sign in or to set up a new factor.",
  },
  {
    title: "双重验证",
    offHint: "使用身份验证器应用的验证码保护你的账户。",
    onHint: "登录时需要验证码。剩余恢复码：{{left}} 个。",
    setUp: "设置双重验证",
    next: "继续",
    scan: "用身份验证器应用扫描二维码或输入密钥，然后输入应用显示的验证码。",
    qr: "密钥的二维码",
    copyKey: "复制密钥",
    tokenWarning:
      "此后 Docker、脚本、备份任务和 Helm chart 的配置任务需要用访问令牌代替密码。现有令牌仍然有效。",
    code: "验证码",
    codeHint: "身份验证器应用中的验证码，或一个恢复码。",
    wrongCode: "验证码错误或已被使用。镜像仓库的当前时间为 {{time}}。",
    enable: "开启",
    disable: "关闭双重验证",
    disableHint: "此操作会退出登录。更换手机时，请先关闭再重新设置。",
    renew: "更换恢复码",
    renewHint: "旧的恢复码将失效。",
    recoveryCodes: "恢复码",
    recoveryHint: "请妥善保管。恢复码仅显示这一次，每个可代替应用使用一次。",
    saved: "我已保存",
    reset: "重置双重验证",
    resetWarning: "此后仅凭 {{name}} 的密码即可登录或重新设置双重验证。",
  },
);
