// Decides what the text in the search box is: a vulnerability id, a package, an image reference, or
// part of a name, tag, digest or label.

export interface ReferenceQuery {
  readonly type: "reference";
  /** The reference as it was typed, without the command around it. */
  readonly text: string;
  /** The repositories that it may name, the most likely first. `a.b/c/d` may or may not have a host. */
  readonly repositories: readonly string[];
  readonly tag: string | null;
  readonly digest: string | null;
}

/** The parameters of the API's search for artifacts. */
export interface ArtifactQuery {
  readonly q: string;
  readonly by?: string;
  readonly project?: string;
  readonly repository?: string;
}

export type SearchQuery =
  | { readonly type: "package" | "vulnerability"; readonly text: string }
  | { readonly type: "name" | "artifact"; readonly text: string; readonly artifacts: ArtifactQuery }
  | ReferenceQuery;

export const searchCharsMax = 1_000;
/** The API's limit for names and filters. */
const nameCharsMax = 255;

const vulnerabilityId = /(?:^|[\s/=])(CVE-\d{4}-\d{4,19}|GHSA(?:-[a-z0-9]{4}){3})[\s/.,]*$/i;
/** Other databases' ids, such as GO-2024-2687. Capitals tell them from the names of repositories. */
const advisoryId = /^[A-Z]{2,}-(?=.*\d{3})[\w:-]{3,64}$/;
/** A package URL, or a name that a version or a range follows. */
const packageForm =
  /^pkg:[a-z]+\/|^@?[\w.:/+-]+(?:\s*(?:[<>=^≤≥[]|[!~]=|~>)|(?:\s+|@)[v~^<>=]*\d+(?:[.:]|$))/i;
const referenceForm =
  /^(?:([a-z]+):\/\/)?([^@]+?)\/?(?::(\w[\w.-]{0,127}))?(?:@(sha(?:256|512):[a-f0-9]+))?$/i;
const repositoryForm = /^[a-z0-9][\w.-]*(?:\/[a-z0-9][\w.-]*)+$/;
const hostForm = /^(?:localhost|[\w-]+(?:\.[\w-]+)+|(?:[\w.-]+|\[[\da-f:]+\]):\d+)$/;

/** Returns the link that searches for the text as a package, whatever its form. */
export function packageSearchLink(text: string): string {
  return `/search?${new URLSearchParams({ q: `package: ${text.trim()}` })}`;
}

export function parseSearch(input: string): SearchQuery {
  const text = input.slice(0, searchCharsMax).trim();
  const explicit = /^package[:：]\s*(.+)/is.exec(text)?.[1];
  if (explicit !== undefined) return { type: "package", text: explicit };
  const artifacts = parseArtifactQuery(text);
  if (artifacts !== null) return { type: "artifact", text, artifacts };
  const id = vulnerabilityId.exec(text)?.[1];
  if (id !== undefined) {
    return {
      type: "vulnerability",
      text: id.toLowerCase().replace(/^\w+/, (it) => it.toUpperCase()),
    };
  }
  if (advisoryId.test(text)) return { type: "vulnerability", text };
  if (packageForm.test(text)) return { type: "package", text };

  const words = text
    .replace(/--platform[\s=]+\S+/, "")
    .split(/[\s"'`]+/)
    .filter((word) => word !== "");
  // Helm replaces the + of a version with _, because tags cannot contain it.
  const version = /--version[\s="']+(\w[\w.+-]*)/.exec(text)?.[1]?.replaceAll("+", "_") ?? null;
  for (const word of words) {
    const reference = parseReference(word, words.length > 1);
    if (reference !== null) return { ...reference, tag: reference.tag ?? version };
  }
  // `docker pull nginx:1.27` has no project, so all repositories with that name are listed.
  const name = text
    .replace(/^\w+ (?:model )?pull\s+/, "")
    .replace(/[:@]\S*$/, (end) => (isEmail(text) ? end : ""));
  const part = (name || text).slice(0, nameCharsMax);
  const [, , , tag, digest] = referenceForm.exec(text) ?? [];
  const q = (digest ?? tag)?.slice(0, nameCharsMax);
  return { type: "name", text: part, artifacts: q ? { q, repository: part } : { q: part } };
}

/** Recognizes a digest, and a text with `tag:`, `label:`, `digest:` or `in:PROJECT[/REPOSITORY]`. */
function parseArtifactQuery(text: string): ArtifactQuery | null {
  const [term = "", repository, project] = /(?:^|\s)in[:：]\s*(([^\s/]+)\S*)/i.exec(text) ?? [];
  const [, by, q = ""] =
    /^(?:(tag|label|digest)[:：]\s*)?(.*)$/is.exec(text.replace(term, "").trim()) ?? [];
  if (q === "" || !(by || project || /^@?sha(?:256|512):/i.test(q))) return null;
  return {
    q: q.slice(0, nameCharsMax),
    by: by?.toLowerCase(),
    project: project?.toLowerCase(),
    repository: repository === project ? undefined : repository,
  };
}

function isEmail(text: string): boolean {
  return /^[^\s:@]+@[^\s:@]*$/.test(text);
}

/** Returns null for a plain `project/name` on its own, which may be only the start of a name. */
function parseReference(word: string, isInCommand: boolean): ReferenceQuery | null {
  const [, scheme, name = "", tag = null, digest = null] = referenceForm.exec(word) ?? [];
  const [first = "", ...rest] = name.toLowerCase().split("/");
  const withoutHost = hostForm.test(first) || scheme !== undefined ? rest.join("/") : "";
  const isValid = (it: string): boolean => it.length <= nameCharsMax && repositoryForm.test(it);
  const repositories = [withoutHost, name.toLowerCase()].filter(isValid);
  const isExplicit = isInCommand || tag !== null || digest !== null || isValid(withoutHost);
  if (repositories.length === 0 || !isExplicit) return null;
  return {
    type: "reference",
    text: word,
    repositories,
    tag,
    digest: digest?.toLowerCase() ?? null,
  };
}
