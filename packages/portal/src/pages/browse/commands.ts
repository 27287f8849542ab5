// Builds the commands that users paste into a shell.

/** The client prompts for the password, so that it stays out of the shell's history. */
export function loginCommand(client: "docker" | "helm", host: string, user?: string): string {
  const login = client === "docker" ? "docker login" : "helm registry login";
  return user === undefined ? `${login} ${host}` : `${login} ${host} -u ${quoted(user)}`;
}

export function quoted(word: string): string {
  return /^[\w.@+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
