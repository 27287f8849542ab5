// Parses `hf://[models/|datasets/|spaces/]OWNER/NAME[@REVISION][/PATH]`, and explains refusals. Pure.

export interface HubLocation {
  readonly type: string;
  /** `OWNER/NAME`. */
  readonly repository: string;
  readonly revision: string | null;
  /** A file or a directory, without a final slash. Empty for the whole repository. */
  readonly path: string;
}

const types = "(?:models|datasets|spaces)";
const name = String.raw`\w[\w.-]{0,95}`;
/** As in huggingface_hub, a slash in a revision must be `%2F`, except in the Hub's own refs. */
const ref = "(?:refs/(?:pr|convert)/)?[^/?#]+";
const grammar = new RegExp(
  `^hf://(?:(${types})/|(?!${types}/))(${name}/${name})(?:@(${ref}))?(?:/([^?#]*?))?/?$`,
);

export const invalidHubUrl = "the URL is not hf://[datasets/|spaces/]OWNER/NAME[@REVISION][/PATH]";

const remedies: Readonly<Record<number, string>> = {
  401: "; check the name, and set HF_TOKEN for a private or gated repository",
  403: "; check that HF_TOKEN may read this repository, and request access on its page if it is gated",
  404: "; check the name, the revision and the path",
};

/** Returns the text to append to the message of a response with this status. */
export function hubRemedy(status: number): string {
  return remedies[status] ?? "";
}

/** Returns null if the URL is invalid. */
export function parseHubUrl(url: string): HubLocation | null {
  const [, type = "models", repository, revision = "", path = ""] = grammar.exec(url) ?? [];
  if (repository === undefined) return null;
  try {
    const decoded = decodeURIComponent(revision) || null;
    return { type, repository, revision: decoded, path: decodeURIComponent(path) };
  } catch {
    return null;
  }
}
