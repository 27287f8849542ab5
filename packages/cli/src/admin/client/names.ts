// Splits PROJECT/REPOSITORY[:TAG|@DIGEST] into its parts. The server validates the names.

import { type ArtifactRef, type RepositoryRef, repositoryParams } from "@sampan/registry/api";
import { CommandFailure } from "../../failure.ts";

/** Accepts `HOST/PROJECT` and a trailing slash, as in the start of an image's name. */
export function parseProject(text: string, url: string): string {
  return withoutHost(text, url).replace(/\/$/, "") || text;
}

/** For commands that only read. The reference is null if the text has no tag or digest. */
export function parseRepositoryOrArtifact(
  text: string,
  url: string,
): RepositoryRef & { readonly reference: string | null } {
  if (/[:@]/.test(withoutHost(text, url))) return parseArtifact(text, url);
  return { ...parseRepository(text, url), reference: null };
}

/** The text may start with the host of `url`, as it does when copied from a pull command. */
export function parseRepository(text: string, url: string): RepositoryRef {
  return splitRepository(withoutHost(text, url), text);
}

function splitRepository(name: string, text: string): RepositoryRef {
  const { project, repository } = repositoryParams(name);
  if (project !== "" && repository !== "" && !/[:@]/.test(repository))
    return { project, repository };
  throw new CommandFailure(
    `invalid repository ${JSON.stringify(text)}: expected PROJECT/REPOSITORY, such as ` +
      "library/app",
    2,
  );
}

export function parseArtifact(text: string, url: string): ArtifactRef {
  const own = withoutHost(text, url);
  const [name = "", digest] = own.split("@", 2);
  const colon = name.lastIndexOf(":");
  const tagged = colon > name.lastIndexOf("/");
  const reference = digest ?? (tagged ? name.slice(colon + 1) : "");
  const repository = tagged ? name.slice(0, colon) : name;
  if (reference !== "" && repository.includes("/")) {
    return { ...splitRepository(repository, text), reference };
  }
  throw new CommandFailure(
    `invalid artifact ${JSON.stringify(text)}: expected PROJECT/REPOSITORY:TAG or ` +
      "PROJECT/REPOSITORY@DIGEST",
    2,
  );
}

/** Like `parseArtifact`, but the tag defaults to `latest`. */
export function parseImage(text: string, url: string): ArtifactRef {
  const name = withoutHost(text, url);
  return parseArtifact(/^[^:@]+\/[^:@]+$/.test(name) ? `${name}:latest` : text, url);
}

/**
 * Removes what other tools print before a name: a scheme such as `docker://`, and the host of `url`
 * or another name of a loopback server. Throws if the name is on another host. A first part without
 * a scheme or a port is a project, because a project's name may contain dots.
 */
export function withoutHost(text: string, url: string): string {
  const [, scheme, name = ""] = /^((?:docker|oci|https?):\/\/)?(.*)$/is.exec(text.trim()) ?? [];
  const [first = "", ...rest] = name.split("/");
  if (rest.length === 0) return name;
  const server = new URL(url);
  const local = (host: string): string =>
    host.toLowerCase().replace(/^(localhost|127\.0\.0\.1|\[::1\])(?=:|$)/, "localhost");
  const defaultPort = server.protocol === "https:" ? 443 : 80;
  const own = server.port === "" ? [server.host, `${server.host}:${defaultPort}`] : [server.host];
  if (own.map(local).includes(local(first))) return rest.join("/");
  if (/:\d+$/.test(first) || (scheme !== undefined && first.includes("."))) {
    throw new CommandFailure(
      `${text} is not on ${url}; select another Sampan or Harbor server with --url, or copy ` +
        "an image from any registry with sampan artifact copy",
      2,
    );
  }
  return name;
}
