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

export function invalidRequest(problem: string): SqlError {
  return new SqlError(unknownErrorCode, `cannot run the request: ${problem}`);
}

/** The bits of a request's `flags` that have an effect. */
export const statementFlags = {
  ignoreTruncate: 1 << 0,
  truncateAsWarning: 1 << 1,
  inInsert: 1 << 3,
  inUpdateOrDelete: 1 << 4,
  ignoreZeroInDate: 1 << 7,
  dividedByZeroAsWarning: 1 << 8,
  inLoadData: 1 << 10,
} as const;

/** The other bits that TiDB defines, each with the reason why the store may ignore it. */
export const harmlessFlags: Readonly<Record<number, string>> = {
  [1 << 2]: "PAD_CHAR_TO_FULL_LENGTH: neither TiDB nor TiKV implements this mode",
  [1 << 5]: "in SELECT: a statement that is not a write is evaluated as a query",
  [1 << 6]: "overflow as warning: TiDB sets it together with `truncateAsWarning`",
  [1 << 9]: "in a set operation: each cast in a UNION carries this in its metadata",
  [1 << 11]: "in internal SQL: it is only for accounting",
  [1 << 12]: "short circuit: it allows a store to skip operands that cannot change a result",
};

const knownFlags = BigInt(
  [...Object.values(statementFlags), ...Object.keys(harmlessFlags).map(Number)].reduce(
    (all, flag) => all | flag,
  ),
);

/** Throws `SqlError` if a bit is unknown, because it could change the result. */
export function flagsOf(request: { readonly flags: bigint }): number {
  const unknown = request.flags & ~knownFlags;
  if (unknown !== 0n) throw invalidRequest(`its flags 0x${unknown.toString(16)} are unknown`);
  return Number(request.flags);
}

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
