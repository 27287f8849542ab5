// The messages about a wrong proxy or external URL.

import { defineMessages } from "../../i18n/messages.ts";

export const { useText } = defineMessages(
  "connection",
  {
    externalUrl: "The external URL is not this address",
    externalUrlHint:
      "The registry sends Docker and other clients to {{registryUrl}} to log in. If that is " +
      "right, sign in there. Otherwise, start the server with `--external-url {{browserUrl}}`.",
    forwardedProto: "X-Forwarded-Proto is missing or wrong",
    forwardedProtoHint:
      "The registry sends clients to {{registryUrl}}, which has the wrong scheme. Make the " +
      "proxy send the header (in nginx, `proxy_set_header X-Forwarded-Proto $scheme;`), and " +
      "list the proxy in `--trusted-proxies`.",
    host: "A proxy changes the Host header",
    hostHint:
      "The registry takes {{registryUrl}} for its address, so it rejects sign-ins from this " +
      "page. Pass the header on (in nginx, `proxy_set_header Host $http_host;`), or start the " +
      "server with `--external-url {{browserUrl}}`.",
    authorization: "A proxy removes the Authorization header",
    authorizationHint:
      "The portal does not need it, but Docker and other clients cannot log in. Pass the header" +
      " on; in nginx, delete `proxy_set_header Authorization`.",
  },
  {
    externalUrl: "外部 URL 与当前地址不一致",
    externalUrlHint:
      "仓库服务会让 Docker 等客户端到 {{registryUrl}} 登录。如果该地址正确，请前往该地址登录；否则请使用 `--external-url {{browserUrl}}` 启动服务器。",
    forwardedProto: "X-Forwarded-Proto 缺失或有误",
    forwardedProtoHint:
      "仓库服务会将客户端指向 " +
      "{{registryUrl}}，其协议不正确。请让代理发送该请求头（nginx：`proxy_set_header " +
      "X-Forwarded-Proto $scheme;`），并将代理加入 `--trusted-proxies`。",
    host: "代理修改了 Host 请求头",
    hostHint:
      "仓库服务将 {{registryUrl}} " +
      "当作自己的地址，因此会拒绝来自本页的登录。请原样转发该请求头（nginx：`proxy_set_header Host " +
      "$http_host;`），或使用 `--external-url {{browserUrl}}` 启动服务器。",
    authorization: "代理移除了 Authorization 请求头",
    authorizationHint:
      "本页面不依赖该请求头，但 Docker 等客户端将无法登录。请转发该请求头；在 nginx 中，删除 `proxy_set_header Authorization`。",
  },
);
