// The nodes of one roll-out, at 20 bytes each. A node is known by its number in `NodeNames`.

import { type PullState, pullCauses, pullStates } from "../../wire/roll-out-messages.ts";

/** No agent sends the last one. The supernode sets it if the node's runtime lists the image. */
const rowCauses = [...pullCauses, "in-runtime"] as const;
export type RowCause = (typeof rowCauses)[number];

export interface NodeRow {
  readonly node: number;
  readonly state: PullState;
  readonly cause: RowCause;
  readonly percent: number;
  /** Relative to the time at which the supernode learnt of the roll-out, so it may be negative. */
  readonly startMs: number;
  readonly durationMs: number;
  readonly movedBytes: number;
}

/** Codes and percent, start, duration and bytes. Single precision is enough for display. */
const fields = 4;
const growth = 1.25;

export class NodeRows {
  readonly counts: Record<PullState, number> = { pulling: 0, failed: 0, done: 0 };
  #nodes = new Uint32Array(0);
  #values = new Float32Array(0);
  #length = 0;

  get length(): number {
    return this.#length;
  }

  find(node: number): NodeRow | null {
    const index = this.#indexOf(node);
    return index < 0 ? null : this.#at(index);
  }

  set({ cause, durationMs, movedBytes, node, percent, startMs, state }: NodeRow): void {
    let index = this.#indexOf(node);
    if (index >= 0) this.counts[this.#at(index).state] -= 1;
    else index = this.#append(node);
    this.counts[state] += 1;
    const codes = (percent << 16) | (rowCauses.indexOf(cause) << 8) | pullStates.indexOf(state);
    this.#values.set([codes, startMs, durationMs, movedBytes], index * fields);
  }

  /** Returns false if the node has no row. The last row takes its place. */
  delete(node: number): boolean {
    const index = this.#indexOf(node);
    if (index < 0) return false;
    this.counts[this.#at(index).state] -= 1;
    const last = --this.#length;
    this.#nodes.copyWithin(index, last, last + 1);
    this.#values.copyWithin(index * fields, last * fields, (last + 1) * fields);
    return true;
  }

  all(): NodeRow[] {
    return Array.from({ length: this.#length }, (_, index) => this.#at(index));
  }

  nodes(): Iterable<number> {
    return this.#nodes.subarray(0, this.#length);
  }

  /** A scan of 5,000 numbers takes about a microsecond, and an index would triple the memory. */
  #indexOf(node: number): number {
    const index = this.#nodes.indexOf(node);
    return index < this.#length ? index : -1;
  }

  #append(node: number): number {
    if (this.#length === this.#nodes.length) {
      const capacity = Math.ceil(this.#length * growth) + 4;
      const [nodes, values] = [new Uint32Array(capacity), new Float32Array(capacity * fields)];
      nodes.set(this.#nodes);
      values.set(this.#values);
      [this.#nodes, this.#values] = [nodes, values];
    }
    this.#nodes[this.#length] = node;
    return this.#length++;
  }

  #at(index: number): NodeRow {
    const value = (field: number): number => this.#values[index * fields + field] ?? 0;
    const codes = value(0);
    return {
      node: this.#nodes[index] ?? 0,
      state: pullStates[codes & 0xff] ?? "pulling",
      cause: rowCauses[(codes >> 8) & 0xff] ?? "none",
      percent: codes >> 16,
      startMs: value(1),
      durationMs: value(2),
      movedBytes: value(3),
    };
  }
}

export interface NodeName {
  readonly number: number;
  readonly id: string;
  name: string;
  rows: number;
}

/** Stores each node's ID and name once, for as long as a roll-out has a row for it. */
export class NodeNames {
  readonly #byId = new Map<string, NodeName>();
  readonly #byNumber: (NodeName | undefined)[] = [];
  readonly #free: number[] = [];

  get size(): number {
    return this.#byId.size;
  }

  find(id: string): NodeName | undefined {
    return this.#byId.get(id);
  }

  at(number: number): NodeName | undefined {
    return this.#byNumber[number];
  }

  /** Counts one more row for the node, and returns its number. */
  retain(id: string, name: string): number {
    const known = this.#byId.get(id);
    const node = known ?? { number: this.#free.pop() ?? this.#byNumber.length, id, name, rows: 0 };
    this.#byId.set(id, node);
    this.#byNumber[node.number] = node;
    node.name = name;
    node.rows += 1;
    return node.number;
  }

  release(number: number): void {
    const node = this.#byNumber[number];
    if (node === undefined || --node.rows > 0) return;
    this.#byId.delete(node.id);
    this.#byNumber[number] = undefined;
    this.#free.push(number);
  }
}
