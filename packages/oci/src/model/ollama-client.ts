// How Ollama departs from the distribution protocol. The registry and the agent both allow for it.
//
// Ollama cannot log in. It requests a blob with its token, discards the body, and requires a
// `Location` even with status 200. It then reads ranges of that URL with neither the token nor its
// user agent, and checks the digest of the assembled blob.

/** The query of the `Location`. It holds no secret, so it cannot expire during a long download. */
export const ollamaDownloadQuery = "client=ollama";

export function isOllama(userAgent: string | undefined): boolean {
  return userAgent?.startsWith("ollama/") === true;
}

/** `query` has no question mark. */
export function isOllamaDownload(query: string): boolean {
  return query !== "" && query.split("&").includes(ollamaDownloadQuery);
}

/**
 * Returns true for the `Authorization` header of Ollama's token request: its Ed25519 public key in
 * SSH's format and a signature, without a scheme. Only Ollama's own service has accounts for such keys.
 */
export function isOllamaSignature(authorization: string): boolean {
  return /^[A-Za-z0-9+/]{68}:[A-Za-z0-9+/]{86}==$/.test(authorization);
}

/** The text is the same for a private name and a missing one, so it reveals no private project. */
export function ollamaPullDenial(repository: string): string {
  return (
    `cannot pull ${repository}: it is private or does not exist, and Ollama cannot log in; ` +
    "copy the model to a public project"
  );
}
