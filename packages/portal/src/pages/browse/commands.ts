// Builds the commands that users paste into a shell.

/** The client prompts for the password, so that it stays out of the shell's history. */
export function loginCommand(client: "docker" | "helm", host: string, user?: string): string {
  const login = client === "docker" ? "docker login" : "helm registry login";
  return user === undefined ? `${login} ${host}` : `${login} ${host} -u ${quoted(user)}`;
}

export function helmRepoCommand(origin: string, project: string, user?: string): string {
  const login = user === undefined ? "" : ` --username ${quoted(user)}`;
  return `helm repo add ${project} ${origin}/chartrepo/${project}${login}`;
}

export function quoted(word: string): string {
  return /^[\w.@+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`;
}
