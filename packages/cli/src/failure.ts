// The error that ends a command with a one-line message: the cause, then the remedy.

/**
 * 1: the operation failed. 2: invalid usage. 3: the server is unreachable, for commands where 1 is
 * a result such as "key not found". 4: `--fail-on` found vulnerabilities. 5: `--fail-on` found an
 * image that the advisories do not cover. 6: a backup was made, but lacks lost blobs.
 * 130: interrupted (128 + SIGINT, as in shells).
 */
export type FailureExitCode = 1 | 2 | 3 | 4 | 5 | 6 | 130;

export class CommandFailure extends Error {
  override readonly name = "CommandFailure";
  readonly exitCode: FailureExitCode;

  constructor(message: string, exitCode: FailureExitCode = 1) {
    super(message);
    this.exitCode = exitCode;
  }
}
