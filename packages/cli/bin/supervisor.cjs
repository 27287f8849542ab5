// Runs the agent as a child process when it would be pid 1, as in a container without an init. The
// kernel drops a SIGKILL sent to pid 1 from its own namespace, so the watchdog could not kill it.

"use strict";

/**
 * @param {number} pid
 * @param {readonly string[]} args the arguments of the command line.
 * @returns {boolean}
 */
function needsSupervisor(pid, args) {
  return pid === 1 && ["agent join", "serve agent"].includes(args.slice(0, 2).join(" "));
}

/**
 * Runs Node with these arguments, forwards stop signals to it, and exits with its status.
 *
 * @param {readonly string[]} args
 * @returns {void}
 */
function supervise(args) {
  const { spawn } = require("node:child_process");
  const { signals } = require("node:os").constants;
  // Hide join tokens, as src/process.ts does: every user of the host can read these arguments.
  const words = process.argv.slice(2);
  const shown = words.map((word) => word.replace(/join_.+/, "join_…"));
  if (shown.join() !== words.join()) process.title = ["sampan", ...shown].join(" ");
  for (const signal of /** @type {const} */ (["SIGHUP", "SIGINT", "SIGTERM"])) {
    process.on(signal, () => child.kill(signal));
  }
  // The standard streams are followed by the sockets that systemd has passed, if any.
  const sockets = process.env.LISTEN_PID === String(process.pid) ? Number(process.env.LISTEN_FDS) || 0 : 0;
  const stdio = Array.from({ length: 3 + sockets }, (_, descriptor) => descriptor);
  // In its own session the child gets a terminal's Ctrl-C once. A second one would skip the drain.
  const child = spawn(process.execPath, args, { stdio, detached: true });
  child.on("error", (error) => {
    process.stderr.write(`sampan: cannot start the agent: ${error.message}\n`);
    process.exit(1);
  });
  child.on("exit", (code, signal) => process.exit(signal === null ? code : 128 + signals[signal]));
}

module.exports = { needsSupervisor, supervise };
