// A filled registry, with the servers that it calls.

import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { reportMediaTypes } from "@sampan/registry/schema";
import { osvRecord, writeFeed } from "@sampan/scanner/testing";
import { type Images, seedImages } from "./seed-images.ts";
import { cve, seedSettings } from "./seed-settings.ts";
import { type Site, startSite } from "./site.ts";

export interface Installation extends Site, Images {
  /** 1 or 10. */
  readonly scale: number;
  readonly replica: Site;
}

/** One answer serves for a scanner's metadata, a finished preheat and a webhook. */
const answer = JSON.stringify({
  scanner: { name: "Example", vendor: "Example", version: "1" },
  capabilities: [{ consumes_mime_types: [], produces_mime_types: reportMediaTypes }],
  id: 1,
  state: "SUCCESS",
});

export async function openInstallation(directory: string, scale: number): Promise<Installation> {
  await using closers = new AsyncDisposableStack();
  const server = createServer((_, response) => response.end(answer));
  await once(server.listen(0, "127.0.0.1"), "listening");
  closers.defer(() => server.close().closeAllConnections());
  const other = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const feed = join(directory, "feed");
  const advisory = { id: cve, ecosystem: "npm", name: "base", severity: "HIGH" } as const;
  await writeFeed(feed, { npm: [osvRecord(advisory)] });
  const replica = closers.use(await startSite(join(directory, "replica"), null));
  const site = closers.use(await startSite(join(directory, "site"), feed));

  await seedSettings(site.client, scale, { replica: replica.url, other });
  const images = await seedImages(site.client, scale);
  await site.untilIdle();
  const open = closers.move();
  return { ...site, ...images, scale, replica, [Symbol.asyncDispose]: () => open.disposeAsync() };
}
