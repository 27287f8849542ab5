// Picks the logins for a repository from a pull secret or the response of a credential provider.

import type { Login } from "./lazy-node.ts";

/** The parser's error would quote the secret. */
export function parseJson<Value>(bytes: Uint8Array | string): Value | null {
  try {
    return JSON.parse(Buffer.from(bytes).toString());
  } catch {
    return null;
  }
}

export type Auths = Record<
  string,
  { auth?: unknown; username?: unknown; password?: unknown } | null
>;

export function loginsFor(auths: Auths, repository: string): Login[] {
  return Object.entries(auths).flatMap(([pattern, entry]) => {
    if (entry === null || !matches(pattern, repository)) return [];
    const pair = typeof entry.auth === "string" ? Buffer.from(entry.auth, "base64").toString() : "";
    const [, username = entry.username, password = entry.password] =
      /^([^:]*):(.*)$/s.exec(pair) ?? [];
    return typeof username === "string" && typeof password === "string"
      ? [{ username, password }]
      : [];
  });
}

/** As for the kubelet, the ports are equal, `*` stays within a host label, and the path is a prefix. */
export function matches(pattern: string, repository: string): boolean {
  const split = (text: string) => {
    const [, host = "", port = "", path = ""] = /^([^/]*?)(:\d+)?(\/.*)?$/s.exec(text) ?? [];
    return { labels: host.replace(/^index\.(?=docker\.io$)/, "").split("."), port, path };
  };
  const [key, image] = [split(pattern.replace(/^https?:\/\//, "")), split(repository)];
  if (key.port !== image.port || key.labels.length !== image.labels.length) return false;
  const isHost = key.labels.every((label, index) => matchesLabel(label, image.labels[index] ?? ""));
  return isHost && image.path.startsWith(key.path.replace(/^\/v[12]\//, "/"));
}

function matchesLabel(pattern: string, label: string): boolean {
  const [first = "", ...rest] = pattern.split("*");
  const last = rest.pop();
  if (last === undefined) return label === first;
  let end = first.length;
  for (const part of rest) {
    const start = label.indexOf(part, end);
    if (start === -1) return false;
    end = start + part.length;
  }
  return label.startsWith(first) && label.slice(end).endsWith(last);
}
