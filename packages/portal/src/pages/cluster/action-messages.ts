// Messages of the actions on the swarm.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "swarm-actions",
  {
    preheat: "Preheat",
    preheatTitle: "Preheat an image",
    preheatNamed: "Preheat {{image}}",
    preheatHint:
      "Every connected agent loads the image for its own platform, before any container needs it.",
    image: "Image",
    imageHint: "An image of this registry. For other registries and files, use sampan preheat.",
    imageInvalid: "Enter PROJECT/REPOSITORY:TAG, or PROJECT/REPOSITORY@DIGEST",
    zone: "Zone",
    zoneHint: "Leave it empty for all nodes.",
    remove: "Remove from caches",
    removeTitle: "Remove an image from the caches",
    removeNamed: "Remove {{image}} from the caches",
    removeWarning:
      "All supernodes and connected agents delete the image's manifests and layers, including " +
      "layers that other images share. The next pull downloads them again. The registry and the " +
      "container runtimes keep their copies.",
    jobProgress: "Progress of the job",
    jobPending: "Waiting for other jobs",
    jobNodes: "{{done}} of {{total}} nodes done",
    jobBytes: "{{done}} of {{total}}",
    jobContinues: "The job continues if you close this dialog.",
    jobSucceeded: "Finished on {{done}} of {{total}} nodes",
    jobFailed: "The job failed",
    jobCancelled: "The job was stopped",
    moreProblems: "{{count}} more nodes failed or were skipped.",
    rollOuts: "Roll-outs",
    unavailable: "The portal cannot do this through any supernode.",
    noSupernode: "This registry has no supernode.",
    runOnSupernode: "Run this on a supernode's machine instead:",
    runOnNodes: "Run this on each node instead, with the digests from sampan agent cache list:",
    evict: "Evict",
    evictNamed: "Evict {{name}}",
    evictWarning:
      "The supernodes disconnect this node and reject it until you readmit it. Its container " +
      "runtimes then pull directly from the registries. The token with which it joined stops " +
      "working for all nodes.",
    readmit: "Readmit",
    readmitNamed: "Readmit {{name}}",
    readmitHint: "The node can connect again, and does so within 90 seconds if it is running.",
    evicted: "Evicted",
    evictedNodes: "Evicted nodes",
    nodeId: "Node ID",
    evictedEverywhere: "Every supernode has evicted {{name}}.",
    readmittedEverywhere: "Every supernode has readmitted {{name}}.",
    unconfirmed: "{{missing}} of {{total}} supernodes have not confirmed the change",
    unconfirmedHint:
      "They get it when they reach a supernode that has it. Repeat the action to check again.",
    createToken: "Create a join token",
    tokenHint: "Create a join token. Any number of nodes can join with it until it expires.",
    tokenLife: "Valid for",
    hours_one: "{{count}} hour",
    hours_other: "{{count}} hours",
    days: "{{days}} days",
    tokenOnce:
      "This token is shown only once, and expires at {{time}}. Anyone who has it can add a node.",
  },
  {
    preheat: "预热",
    preheatTitle: "预热镜像",
    preheatNamed: "预热 {{image}}",
    preheatHint: "每个已连接的代理都会在容器需要之前，加载适用于自身平台的镜像。",
    image: "镜像",
    imageHint: "本仓库中的镜像。其他仓库的镜像和文件请使用 sampan preheat。",
    imageInvalid: "请输入 项目/镜像仓库:Tag，或 项目/镜像仓库@摘要",
    zone: "区域",
    zoneHint: "留空表示所有节点。",
    remove: "从缓存中移除",
    removeTitle: "从缓存中移除镜像",
    removeNamed: "从缓存中移除 {{image}}",
    removeWarning:
      "所有超级节点和已连接的代理都会删除该镜像的清单和镜像层，包括与其他镜像共用的层。" +
      "下次拉取时会重新下载。" +
      "仓库和容器运行时中的副本不受影响。",
    jobProgress: "任务进度",
    jobPending: "正在等待其他任务",
    jobNodes: "{{total}} 个节点中已完成 {{done}} 个",
    jobBytes: "{{done}} / {{total}}",
    jobContinues: "关闭此对话框后，任务仍会继续。",
    jobSucceeded: "已在 {{total}} 个节点中的 {{done}} 个上完成",
    jobFailed: "任务失败",
    jobCancelled: "任务已停止",
    moreProblems: "另有 {{count}} 个节点失败或被跳过。",
    rollOuts: "分发进度",
    unavailable: "门户无法通过任何超级节点执行此操作。",
    noSupernode: "此仓库没有超级节点。",
    runOnSupernode: "请改为在超级节点所在的机器上运行：",
    runOnNodes: "请改为在每个节点上运行以下命令，摘要可通过 sampan agent cache list 查看：。",
    evict: "驱逐",
    evictNamed: "驱逐 {{name}}",
    evictWarning:
      "超级节点会断开并拒绝此节点，直到重新接纳它。" +
      "其容器运行时将直接从仓库拉取。" +
      "它加入时使用的令牌对所有节点失效。",
    readmit: "重新接纳",
    readmitNamed: "重新接纳 {{name}}",
    readmitHint: "此节点可以重新连接；如果它正在运行，会在 90 秒内连上。",
    evicted: "已驱逐",
    evictedNodes: "已驱逐的节点",
    nodeId: "节点 ID",
    evictedEverywhere: "所有超级节点均已驱逐 {{name}}。",
    readmittedEverywhere: "所有超级节点均已重新接纳 {{name}}。",
    unconfirmed: "{{total}} 个超级节点中有 {{missing}} 个尚未确认此更改",
    unconfirmedHint: "它们连上已有此更改的超级节点后会自动同步。重复此操作可再次检查。",
    createToken: "创建加入令牌",
    tokenHint: "创建加入令牌。在其过期之前，任意数量的节点都可以用它加入。",
    tokenLife: "有效期",
    hours: "{{count}} 小时",
    days: "{{days}} 天",
    tokenOnce: "此令牌仅显示一次，将于 {{time}} 过期。任何持有它的人都可以添加节点。",
  },
);
