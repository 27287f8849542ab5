// The messages of sign-in through an OIDC provider, and of the CLI secret.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText: useOidcText } = defineMessages(
  "oidc",
  {
    signInWith: "Sign in with {{name}}",
    signInUnnamed: "Sign in with single sign-on",
    localAccount: "Sign in with a local account",
    state: "The sign-in has expired, or was started in another tab or browser. Try again.",
    denied: "The sign-in was cancelled, or the provider does not allow you to use this registry.",
    rejected: "The sign-in failed. An administrator can find the cause in the registry's log.",
    unavailable: "The login provider cannot be reached. Try again later, or use a local account.",
    disabled: "This account is disabled. Ask an administrator to enable it.",
    moved:
      "Your account belongs to an earlier URL of the login provider. Ask an administrator to move " +
      "it, on the Authentication page or with sampan oidc move-accounts.",
    onboard: "Choose a username",
    onboardHint: "You will use it with docker login. It cannot be changed later.",
    createAccount: "Create account",
    cancel: "Back to sign-in",
    cliSecret: "CLI secret",
    cliSecretHint: "Use it as your password in docker, podman and helm.",
    show: "Show secret",
    hide: "Hide secret",
    copySecret: "Copy secret",
    replace: "Generate a new secret",
    replaceWarning: "Clients that use the current secret will have to log in again.",
    replaced: "The CLI secret was replaced",
  },
  {
    signInWith: "通过 {{name}} 登录",
    signInUnnamed: "使用单点登录",
    localAccount: "使用本地账户登录",
    state: "登录已过期，或是在其他标签页或浏览器中发起的。请重试。",
    denied: "登录已取消，或身份提供方不允许你使用此镜像仓库。",
    rejected: "登录失败。管理员可以在镜像仓库的日志中查看原因。",
    unavailable: "无法连接身份提供方。请稍后重试，或使用本地账户。",
    disabled: "此账户已被禁用。请联系管理员启用。",
    moved:
      "你的账户属于身份提供方以前的 URL。请联系管理员在认证页面或用 sampan oidc move-accounts 迁移账户。",
    onboard: "选择用户名",
    onboardHint: "docker login 将使用此用户名，之后无法修改。",
    createAccount: "创建账户",
    cancel: "返回登录页",
    cliSecret: "CLI 密码",
    cliSecretHint: "在 docker、podman 和 helm 中用作密码。",
    show: "显示密码",
    hide: "隐藏密码",
    copySecret: "复制密码",
    replace: "生成新密码",
    replaceWarning: "使用当前密码的客户端需要重新登录。",
    replaced: "CLI 密码已更换",
  },
);
