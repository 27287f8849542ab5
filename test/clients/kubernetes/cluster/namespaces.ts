// Command lines that create and enter Linux namespaces.

/** With these flags of `unshare`, the kernel kills every process inside when the first one ends. */
export const ownProcesses = [
  ...["--mount", "--propagation", "private"],
  ...["--pid", "--fork", "--kill-child", "--mount-proc"],
];

/** Returns the flags with which `nsenter` joins the namespaces that an `unshare` process created. */
export function namespacesOf(unsharePid: number): string[] {
  const shared = ["--mount", "--net", "--uts", "--ipc", "--cgroup"];
  return [`--target=${unsharePid}`, ...shared, `--pid=/proc/${unsharePid}/ns/pid_for_children`];
}

export function shellWords(words: readonly string[]): string {
  return words.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
}
