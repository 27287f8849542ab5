// Messages about blocked images.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "blocks",
  {
    title: "Blocked images",
    hint: "This registry, its replicas and all agents refuse these images in every repository.",
    blockImage: "Block image",
    block: "Block",
    blockHint:
      "This registry, its replicas and all agents will refuse the image with all its platforms. " +
      "Running containers are not stopped. You can undo this.",
    image: "Image",
    imageHint: "A digest, PROJECT/REPOSITORY:TAG or PROJECT/REPOSITORY@DIGEST",
    imageMissing: "Enter an image or a digest.",
    reason: "Reason",
    reasonHint: "Everyone who may pull the image can read it.",
    reasonMissing: "Enter a reason.",
    blocked: "The image is blocked.",
    isBlocked: "This image is blocked",
    by: "Blocked by",
    time: "Time",
    received: "From another registry, in {{repositories}}",
    empty: "No image is blocked",
    pending: "Pending nodes",
    pendingCount: "{{pending}} of {{total}}",
    pendingHint:
      "These nodes have not confirmed the block, and may still serve the image from their caches. " +
      "An offline node confirms it when it reconnects.",
    needsUpgrade: "{{name}} (its agent needs an upgrade)",
    morePending: "To see the others, run sampan block pending.",
    pendingProblems: "Blocks may not reach all nodes",
    unblock: "Unblock",
    unblockHint: "{{name}} can be pulled again, here and at the replicas.",
    unblockReceived:
      "The block of {{name}} came from another registry. It returns if that registry still sends it.",
    unblocked: "The block is removed.",
    stillBlocked: "The block is removed, but another one still refuses the image: {{reason}}",
  },
  {
    title: "已封禁的镜像",
    hint: "本镜像仓库、其副本和所有代理会在所有仓库中拒绝这些镜像。",
    blockImage: "封禁镜像",
    block: "封禁",
    blockHint:
      "本镜像仓库、其副本和所有代理将拒绝该镜像及其所有平台。正在运行的容器不会停止。此操作可以撤销。",
    image: "镜像",
    imageHint: "摘要、PROJECT/REPOSITORY:TAG 或 PROJECT/REPOSITORY@DIGEST",
    imageMissing: "请输入镜像或摘要。",
    reason: "原因",
    reasonHint: "所有可以拉取该镜像的用户都能看到。",
    reasonMissing: "请输入原因。",
    blocked: "镜像已封禁。",
    isBlocked: "此镜像已被封禁",
    by: "操作者",
    time: "时间",
    received: "来自另一个镜像仓库，适用于 {{repositories}}",
    empty: "没有被封禁的镜像",
    pending: "待确认的节点",
    pendingCount: "{{pending}} / {{total}}",
    pendingHint: "这些节点尚未确认此封禁，可能仍会从缓存提供该镜像。离线节点会在重新连接后确认。",
    needsUpgrade: "{{name}}（其代理需要升级）",
    morePending: "要查看其余节点，请运行 sampan block pending。",
    pendingProblems: "封禁可能无法送达所有节点",
    unblock: "解除封禁",
    unblockHint: "{{name}} 将可以再次从这里和各副本拉取。",
    unblockReceived: "{{name}} 的封禁来自另一个镜像仓库。如果该镜像仓库仍在发送，封禁会恢复。",
    unblocked: "封禁已解除。",
    stillBlocked: "封禁已解除，但另一项封禁仍在拒绝该镜像：{{reason}}",
  },
);
