// Messages about the eStargz copies of images.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "lazy-pull",
  {
    lazyPulls: "Lazy pulls",
    hint:
      "An eStargz copy lets a container start before its image has arrived. " +
      "It is pulled as TAG-esgz, and counts toward the quota.",
    onPush: "Convert each pushed image",
    convert: "Convert to eStargz",
    convertAll: "Convert existing images",
    convertAllHint: "Each tagged image in {{name}} gets an eStargz copy in the background.",
    queued: "Conversions queued: {{number}}. Already converted: {{converted}}.",
    remove: "Remove copy",
    removeAll: "Remove copies",
    removeHint:
      "The eStargz copies of {{name}} will be deleted. Containers that read one lazily will fail.",
    removed: "Copies removed: {{number}}.",
    kept: "Copies kept: {{number}}. The first because {{reason}}.",
    notConverted: "This image has no eStargz copy.",
    copyOf: "This is the eStargz copy of",
    copyName: "Copy the image name",
  },
  {
    lazyPulls: "按需拉取",
    hint: "eStargz 副本让容器在镜像下载完成前即可启动。副本通过 TAG-esgz 拉取，并计入配额。",
    onPush: "转换每个推送的镜像",
    convert: "转换为 eStargz",
    convertAll: "转换现有镜像",
    convertAllHint: "将在后台为 {{name}} 中每个带标签的镜像生成 eStargz 副本。",
    queued: "已排队的转换：{{number}}。此前已转换：{{converted}}。",
    remove: "删除副本",
    removeAll: "删除所有副本",
    removeHint: "将删除 {{name}} 的 eStargz 副本。正在按需读取副本的容器将会出错。",
    removed: "已删除的副本：{{number}}。",
    kept: "保留的副本：{{number}}。第一个的原因：{{reason}}。",
    notConverted: "此镜像没有 eStargz 副本。",
    copyOf: "这是以下镜像的 eStargz 副本：",
    copyName: "复制镜像名称",
  },
);
