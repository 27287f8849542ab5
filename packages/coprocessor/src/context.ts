// The settings of the statement that a request belongs to, and the warnings that it produces.

import { Budget, type Gauges, type Limits, noLimits } from "./budget.ts";

/** An error that TiDB passes on to its client, with MySQL's code. */
export class SqlError extends Error {
  override readonly name = "SqlError";
  readonly code: number;

  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** MySQL's ER_UNKNOWN_ERROR. */
export const unknownErrorCode = 1105;

/** The bits of a request's `flags` that have an effect. */
export const statementFlags = {
  ignoreTruncate: 1 << 0,
  truncateAsWarning: 1 << 1,
  inInsert: 1 << 3,
  inUpdateOrDelete: 1 << 4,
  ignoreZeroInDate: 1 << 7,
  dividedByZeroAsWarning: 1 << 8,
} as const;

export interface Statement {
  readonly flags: number;
  /** The bits of MySQL's `sql_mode`. */
  readonly sqlMode: bigint;
  /** An IANA name. If it is empty, the offset applies. */
  readonly timeZoneName: string;
  readonly timeZoneOffsetSeconds: number;
  readonly divPrecisionIncrement: number;
}

export interface Warning {
  readonly code: number;
  readonly message: string;
}

export interface Checkpoint {
  readonly work: number;
  readonly warnings: readonly Warning[];
  readonly warningCount: number;
}

/** Further warnings are only counted. */
const warningsMax = 64;

export class EvalContext {
  readonly statement: Statement;
  /** For SYSDATE and UUID, and for casts of a TIME value to a date. */
  host: Host;
  readonly budget: Budget;
  warnings: Warning[] = [];
  warningCount = 0;

  constructor(statement: Statement, host: Host) {
    this.statement = statement;
    this.host = host;
    this.budget = new Budget(host.limits ?? noLimits, host);
  }

  /** Returns what compiling has used and reported, so that every execution can start with it. */
  checkpoint(): Checkpoint {
    return {
      work: this.budget.work,
      warnings: [...this.warnings],
      warningCount: this.warningCount,
    };
  }

  /** Forgets everything since the checkpoint. The host must have the same limits. */
  restart({ work, warnings, warningCount }: Checkpoint, host: Host): void {
    this.host = host;
    this.warnings = warnings.slice();
    this.warningCount = warningCount;
    this.budget.restart(work, host);
  }

  has(flag: keyof typeof statementFlags): boolean {
    return (this.statement.flags & statementFlags[flag]) !== 0;
  }

  warn(code: number, message: string): void {
    this.warningCount += 1;
    if (this.warnings.length < warningsMax) this.warnings.push({ code, message });
  }

  /** Reports that a value was cut: as nothing, a warning or an error, as the statement asks. */
  truncated(code: number, message: string): void {
    if (this.has("ignoreTruncate")) return;
    if (!this.has("truncateAsWarning")) throw new SqlError(code, message);
    this.warn(code, message);
  }
}

export interface Host extends Gauges {
  nowMs(): number;
  uuid(): string;
  /** Beyond these, an evaluation throws `OverBudget`. */
  readonly limits?: Limits;
}
