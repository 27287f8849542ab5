// A link server on a free port that returns its accepted links one at a time.

import type { Env } from "@sampan/env";
import type { Link, LinkServer } from "../link.ts";
import { createLinkServer, type LinkServerDeps, type LinkServerOptions } from "../link-server.ts";

export interface TestServer extends LinkServer {
  /** Resolves with the next accepted link. */
  next(): Promise<Link>;
}

export async function serveLinks(
  env: Env,
  deps: Omit<LinkServerDeps, "introduction" | "onLink"> &
    Partial<Pick<LinkServerDeps, "introduction">>,
  options: Partial<LinkServerOptions> = {},
): Promise<TestServer> {
  const links: Link[] = [];
  const takers: ((link: Link) => void)[] = [];
  const onLink = (link: Link): void => {
    const taker = takers.shift();
    if (taker === undefined) links.push(link);
    else taker(link);
  };
  const introduction = () => ({ name: "right", address: "", zone: "" });
  const server = await createLinkServer(
    env,
    { introduction, ...deps, onLink },
    { listen: "127.0.0.1:0", ...options },
  );
  const next = async (): Promise<Link> =>
    links.shift() ??
    (await new Promise((resolve) => {
      takers.push(resolve);
    }));
  return { ...server, next };
}
