// Sends lines to a syslog server over TCP. The protocol has no acknowledgement, so each batch has
// its own connection: a server closes it only after it has read to the end.

import { connect } from "node:net";
import { type Env, err, errorMessage, ok, type Result } from "@sampan/env";
import { parseSyslogEndpoint } from "../../base/index.ts";

export const sendMsMax = 10_000;

/** With an empty text it only tests the connection. The error is the cause of the failure. */
export function sendToSyslog(
  env: Pick<Env, "clock">,
  message: { readonly endpoint: string; readonly text: string },
  signal?: AbortSignal,
): Promise<Result<null, string>> {
  const address = parseSyslogEndpoint(message.endpoint);
  if (address === null) return Promise.resolve(err("the endpoint is not HOST:PORT"));
  return new Promise((resolve) => {
    const socket = connect(address);
    const finish = (result: Result<null, string>) => {
      timer.cancel();
      signal?.removeEventListener("abort", abort);
      socket.destroy();
      resolve(result);
    };
    const abort = () => finish(err("the registry is stopping"));
    const timer = env.clock.timer(sendMsMax, () => finish(err(`timed out after ${sendMsMax} ms`)));
    signal?.addEventListener("abort", abort);
    socket.on("error", (error) => finish(err(errorMessage(error) || "cannot connect")));
    socket.on("end", () => {
      finish(socket.writableFinished ? ok(null) : err("the server closed the connection"));
    });
    socket.resume().end(message.text);
  });
}
