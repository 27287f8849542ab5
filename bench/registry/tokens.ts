// Fetches bearer tokens before a measurement, so that no password check is part of it.

import type { Running } from "../harness/process.ts";

/** Returns the headers to pull from and push to the repositories, or none if there is no login. */
export function accessTo(
  server: Running,
  ...repositories: string[]
): Promise<Record<string, string>> {
  return authorize(
    server,
    repositories.map((name) => `repository:${name}:pull,push`),
  );
}

export async function authorize(
  { url, password }: Running,
  scopes: readonly string[],
): Promise<Record<string, string>> {
  if (password === undefined) return {};
  const query = scopes.map((scope) => `&scope=${scope}`).join("");
  const headers = { Authorization: `Basic ${btoa(`admin:${password}`)}` };
  const response = await fetch(`${url}/service/token?service=harbor-registry${query}`, { headers });
  if (!response.ok) throw new Error(`${url} returned no token: ${response.status}`);
  return { Authorization: `Bearer ${((await response.json()) as { token: string }).token}` };
}
