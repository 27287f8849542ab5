// Checks whether a server is up.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { get as httpGet } from "node:http";
import { get as httpsGet } from "node:https";
import { connect } from "node:net";

/** `authority` is the PEM file of the server's CA, or null for plain HTTP. */
export async function returns200(url: string, authority: string | null = null): Promise<boolean> {
  try {
    const request =
      authority === null
        ? httpGet(url, { agent: false })
        : httpsGet(url, { agent: false, ca: readFileSync(authority) });
    // The server may be killed while it sends the body.
    request.on("error", () => {});
    const [response] = await once(request, "response");
    return response.resume().statusCode === 200;
  } catch {
    return false;
  }
}

export async function isListening(address: string): Promise<boolean> {
  const { hostname, port } = new URL(`tcp://${address}`);
  const socket = connect(Number(port), hostname);
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}
