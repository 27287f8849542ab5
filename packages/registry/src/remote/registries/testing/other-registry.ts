// A fake remote registry that handles only pings. It listens on its own port during one test.

import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { basic } from "../../../access/auth/testing/auth-world.ts";

export interface OtherRegistry {
  readonly url: string;
  /** The Authorization header of each request so far, or null if it had none. */
  readonly logins: readonly (string | null)[];
  /** `open` requires no login; `silent` accepts requests and never responds. */
  state: "guarded" | "open" | "broken" | "elsewhere" | "silent";
}

export const login = { user: "robot$copies", secret: "Open-sesame-1" } as const;

export async function withOther(body: (other: OtherRegistry) => Promise<void>): Promise<void> {
  const logins: (string | null)[] = [];
  const other = { url: "", logins, state: "guarded" as OtherRegistry["state"] };
  const right = basic(login.user, login.secret);
  const server = createServer((request, response) => {
    const { authorization = null } = request.headers;
    logins.push(authorization);
    if (other.state === "silent") return;
    if (!request.url?.startsWith("/v2/"))
      response.writeHead(404).end("a secret of the inner network");
    else if (other.state === "elsewhere") response.writeHead(302, { location: "/inner" }).end();
    else if (other.state === "broken") response.writeHead(500).end("a secret of the inner network");
    else if (other.state === "open" || authorization === right) response.end("{}");
    else response.writeHead(401, { "www-authenticate": 'Basic realm="other"' }).end();
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  other.url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  try {
    await body(other);
  } finally {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
}
