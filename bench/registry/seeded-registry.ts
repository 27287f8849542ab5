// A registry with passwords and a seeded data directory, and a client that is its administrator.

import { existsSync } from "node:fs";
import { join } from "node:path";
import { adminPassword, createSampan } from "../contenders/sampan.ts";
import { type Running, untilQuiet } from "../harness/process.ts";
import { type Shape, seedRegistry } from "./management-seed.ts";
import { type Client, createClient } from "./requests.ts";

export const contender = createSampan("password");
const connections = 16;

export const dataIn = (directory: string) => join(directory, contender.name, "data");

/** Does nothing if the directory already has data. */
export async function seedOnce(directory: string, shape: Shape): Promise<void> {
  if (existsSync(dataIn(directory))) return;
  // The first start creates the administrator.
  await (await contender.start(directory)).stop();
  await seedRegistry(dataIn(directory), shape);
  // This process appends the seed's events to the log. Its memory must not count.
  const first = await contender.start(directory);
  await untilQuiet(first).finally(first.stop);
}

export function withClient<T>(server: Running, use: (client: Client) => Promise<T>): Promise<T> {
  const { send, close } = createClient(server.url, connections);
  const Authorization = `Basic ${Buffer.from(`admin:${adminPassword}`).toString("base64")}`;
  const client: Client = {
    send: (method, path, sent) =>
      send(method, path, { ...sent, headers: { ...sent?.headers, Authorization } }),
    close,
  };
  return use(client).finally(close);
}
