// Opens a TCP connection for a caller that relays another client's TLS. It applies the address
// guard, HTTPS_PROXY and NO_PROXY.

import { once } from "node:events";
import http from "node:http";
import https from "node:https";
import { connect, type LookupFunction, type Socket } from "node:net";
import { IoError } from "@sampan/env";
import { checkLiteral, connectionMessage, guardedLookup } from "../http-client.ts";
import { hostOf, type ProxyServer, proxyFor, refusalOf } from "./proxy-settings.ts";
import { guardRequest, ignoreLateErrors } from "./socket-errors.ts";
import { serverNameFor, systemContext } from "./tls-settings.ts";

/**
 * Connects to the host of an `https://` URL. Throws IoError `forbidden` or `unreachable`. The signal
 * also closes an open connection.
 */
export async function openConnection(
  url: URL,
  mayReach: (address: string) => boolean,
  signal: AbortSignal,
): Promise<Socket> {
  checkLiteral(url, mayReach);
  const port = Number(url.port || 443);
  const lookup = guardedLookup(mayReach, port);
  const proxy = await proxyFor(url);
  try {
    if (proxy !== null) {
      const host = await hostForProxy(url, lookup);
      return await throughProxy(proxy, `${host}:${port}`, signal);
    }
    const socket = connect({ host: hostOf(url), port, lookup, signal, allowHalfOpen: true });
    ignoreLateErrors(socket);
    await once(socket, "connect");
    return socket;
  } catch (error) {
    if (error instanceof IoError) throw error;
    const what = `cannot connect to ${url.host}: ${connectionMessage(error)}`;
    throw new IoError("unreachable", what, error);
  }
}

/**
 * On port 443 the proxy gets the name, which it may filter by and which may not resolve here. On any
 * other port it gets the checked address, so that its own lookup cannot bypass the guard.
 */
function hostForProxy(url: URL, lookup: LookupFunction): Promise<string> {
  return new Promise((resolve, reject) => {
    lookup(hostOf(url), {}, (error, address, family) => {
      if (url.port === "" && !(error instanceof IoError)) resolve(url.hostname);
      else if (error !== null) reject(error);
      else resolve(family === 6 ? `[${address}]` : `${address}`);
    });
  });
}

async function throughProxy(
  proxy: ProxyServer,
  path: string,
  signal: AbortSignal,
): Promise<Socket> {
  const headers = { ...proxy.headers, host: path };
  const options = { method: "CONNECT", path, headers, signal, agent: false };
  const secure = () => ({
    ...options,
    secureContext: systemContext(),
    servername: serverNameFor(hostOf(proxy.url)),
  });
  const request =
    proxy.url.protocol === "https:"
      ? https.request(proxy.url, secure())
      : http.request(proxy.url, options);
  guardRequest(request);
  const connected = await once(request.end(), "connect");
  const [response, socket, head] = connected as [http.IncomingMessage, Socket, Buffer];
  if (response.statusCode !== 200) {
    socket.destroy();
    throw refusalOf(proxy, response.statusCode ?? 0);
  }
  signal.addEventListener("abort", () => socket.destroy(), { once: true });
  socket.unshift(head);
  return socket;
}
