// Fetches bearer tokens before a measurement, so that no password check is part of it.

import type { Running } from "../harness/process.ts";

/** Returns the headers to pull from and push to the repository, or none if there is no login. */
export async function accessTo(
  { url, password }: Running,
  repository: string,
): Promise<Record<string, string>> {
  if (password === undefined) return {};
  const query = `&scope=repository:${repository}:pull,push`;
  const headers = { Authorization: `Basic ${btoa(`admin:${password}`)}` };
  const response = await fetch(`${url}/service/token?service=harbor-registry${query}`, { headers });
  if (!response.ok) throw new Error(`${url} returned no token: ${response.status}`);
  return { Authorization: `Bearer ${((await response.json()) as { token: string }).token}` };
}
