// One line of an import's report.

export interface Finding {
  /**
   * `missing`: it was not carried over. `conflict`: Sampan has something else there, which was left
   * alone. `changed`: it arrived in another form. `secret`: it needs a new secret.
   */
  readonly type: "missing" | "conflict" | "changed" | "secret";
  /** For example `robot shop+ci`, or `artifact shop/web@sha256:…`. */
  readonly subject: string;
  /** The cause, and the remedy if there is one. */
  readonly message: string;
}

export type Report = (type: Finding["type"], subject: string, message: string) => void;
