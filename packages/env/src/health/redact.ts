// Removes secrets from data that leaves the installation in a bug report.

const mask = "[redacted]";
const secretName =
  "(?:password|passwd|passphrase|secret|token|authorization|auth[_-]?header|cookie|credential|" +
  "(?:access|secret|api|private)[_-]?key(?:[_-]?id)?)";
const secretField = new RegExp(`${secretName}s?$`, "i");
/** Matches `password=x` and `"token": "x"`, but not the prose in `wrong password: try again`. */
const assignment = new RegExp(
  `(${secretName}(?:=|"\\s*:\\s*))(?:"(?:[^"\\\\]|\\\\.)*"|'[^']*'|[^\\s&]+)`,
  "gi",
);
const url = /\b([a-z][a-z\d+]{1,15}):\/\/(?:[^\s"/]*@)?([^\s"`/?#]*)([^\s"`?#]*)([^\s"`]*)/gi;
const credential = /\b(?:Basic|Bearer) (?!realm=|[a-z]+(?:[\s.,]|$))[\w+/=.~-]+/g;
const tokenOrKey =
  /\beyJ[\w-]+\.[\w.-]+|\bjoin_[\w-]{40,}|-----BEGIN [A-Z ]*PRIVATE KEY-----[^-]*/g;

/** Copies JSON data without the `known` values, secret fields, and the private parts of URLs. */
export function redact(data: unknown, known: readonly string[] = []): unknown {
  if (typeof data === "string") return redactText(data, known);
  if (Array.isArray(data)) return data.map((item) => redact(item, known));
  if (typeof data !== "object" || data === null) return data;
  return Object.fromEntries(
    Object.entries(data).map(([name, value]) => [
      name,
      secretField.test(name) ? mask : redact(value, known),
    ]),
  );
}

function redactText(text: string, known: readonly string[]): string {
  return known
    .filter((secret) => secret !== "")
    .flatMap((secret) => [secret, encodeURIComponent(secret)])
    .sort((a, b) => b.length - a.length)
    .reduce((rest, secret) => rest.replaceAll(secret, mask), text)
    .replace(url, (_, ...[scheme = "", host, path = "", query]: string[]) => {
      // The path of a webhook's URL is often its credential.
      const isPublic = !/^http/i.test(scheme) || /^(\/|\/v2\/.*|\/service\/token\W?)?$/.test(path);
      return `${scheme}://${host}${isPublic ? path : `/${mask}`}${query ? `?${mask}` : ""}`;
    })
    .replace(credential, mask)
    .replace(tokenOrKey, mask)
    .replace(assignment, `$1${mask}`);
}
