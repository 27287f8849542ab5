// Tells a user of macOS or Windows where to run a server. Depends on Node alone.

/**
 * @param {string} what The subject of "needs Linux".
 * @returns {string | null} one line, or null on Linux.
 */
export function whyLinuxIsNeeded(what) {
  if (process.platform === "linux") return null;
  const wsl = process.platform === "win32" ? "in WSL (wsl --install), " : "";
  return [
    `${what} needs Linux. Run the same command ${wsl}in a container or on a Linux machine.`,
    "For a registry, run `docker compose up --detach --build` in a clone's deploy folder.",
    "See `sampan docs install`, or docs/guides/install.md in a clone.",
  ].join(" ");
}
