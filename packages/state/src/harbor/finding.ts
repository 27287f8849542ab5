// The lines of an import's report.

export interface Finding {
  /**
   * `missing`: it was not carried over. `conflict`: Sampan has something else there, which was left
   * alone. `changed`: it arrived in another form. `secret`: it needs a new secret. `denied`: Harbor
   * serves the artifact, and a pull policy of Sampan does not.
   */
  readonly type: "missing" | "conflict" | "denied" | "changed" | "secret";
  /** For example `robot shop+ci`, or `artifact shop/web@sha256:…`. */
  readonly subject: string;
  /** The cause, and the remedy if there is one. */
  readonly message: string;
}

export type Report = (type: Finding["type"], subject: string, message: string) => void;

const order: readonly Finding["type"][] = ["missing", "conflict", "denied", "secret", "changed"];

/** Collects findings without repetitions. */
export class Findings {
  readonly #all = new Map<string, Finding>();
  readonly #explained = new Set<string>();

  readonly report: Report = (type, subject, message) => {
    this.#all.set(JSON.stringify([type, subject, message]), { type, subject, message });
    if (type === "missing" || type === "conflict") this.#explained.add(subject);
  };

  add(findings: readonly Finding[]): void {
    for (const { type, subject, message } of findings) this.report(type, subject, message);
  }

  /** A comparison finds a failure again, but without its cause. */
  addUnexplained(findings: readonly Finding[]): void {
    this.add(findings.filter(({ subject }) => !this.#explained.has(subject)));
  }

  /** The most serious come first. */
  sorted(): Finding[] {
    return [...this.#all.values()].sort((a, b) => order.indexOf(a.type) - order.indexOf(b.type));
  }
}
