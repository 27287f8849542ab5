// Opens the socket to an LDAP server. The library gets it only after TLS is established and the
// certificate is verified, so it cannot send a password earlier. Its own StartTLS has no timeout for the
// handshake, and keeps clear text that arrived behind the server's response.

import { on, once } from "node:events";
import { connect as connectTcp, isIP, type Socket } from "node:net";
import { connect as connectTls } from "node:tls";
import type { Env } from "@sampan/env";
import { createContextFor } from "@sampan/oci/remote";
import { BerReader, ExtendedRequest, ProtocolOperation } from "ldapts";
import type { Server } from "./settings.core.ts";

/** RFC 4511, section 4.14. The library numbers its requests from 2. */
const startTlsRequest = { messageId: 1, oid: "1.3.6.1.4.1.1466.20037" } as const;
const startTlsResponseBytesMax = 4_096;

/** Throws if the connection, StartTLS and the handshake together take longer than the timeout. */
export async function openSocket(env: Env, server: Server): Promise<Socket> {
  const { url, startTls, verifyCert } = server;
  const host = url.hostname.replace(/^\[|\]$/g, "");
  let socket = connectTcp({ host, port: Number(url.port), noDelay: true });
  // The waits below receive every error that matters. One between them must not end the process.
  socket.on("error", () => undefined);
  const deadline = env.clock.timer(server.timeoutMs, () =>
    socket.destroy(new Error("the connection timed out")),
  );
  try {
    await once(socket, "connect");
    if (url.protocol === "ldap:" && !startTls) return socket;
    if (url.protocol === "ldap:") await requestStartTls(socket);
    socket = connectTls({
      socket,
      host,
      secureContext: createContextFor(env.clock, { insecure: !verifyCert })(url).secureContext,
      rejectUnauthorized: verifyCert,
      ...(isIP(host) === 0 ? { servername: host } : {}),
    });
    socket.on("error", () => undefined);
    await once(socket, "secureConnect");
    return socket;
  } catch (error) {
    socket.destroy();
    throw error;
  } finally {
    deadline.cancel();
  }
}

async function requestStartTls(socket: Socket): Promise<void> {
  socket.write(new ExtendedRequest(startTlsRequest).write());
  let received = Buffer.alloc(0);
  for await (const [chunk] of on(socket, "data", { close: ["close"] })) {
    received = Buffer.concat([received, chunk]);
    const reader = new BerReader(received);
    const isComplete = reader.readSequence() !== null && reader.remain >= reader.length;
    if (!isComplete && received.length <= startTlsResponseBytesMax) continue;
    const isResponse =
      reader.remain === reader.length &&
      reader.readInt() === startTlsRequest.messageId &&
      reader.readSequence() === ProtocolOperation.LDAP_RES_EXTENSION;
    if (!isResponse) throw new Error("the response to StartTLS is not valid");
    const code = reader.readEnumeration();
    if (code === 0) return;
    throw new Error(
      `the server refused StartTLS (LDAP result code ${code}); enable TLS there, or use an ldaps:// URL`,
    );
  }
  throw new Error("the server closed the connection; if this is its TLS port, use an ldaps:// URL");
}
