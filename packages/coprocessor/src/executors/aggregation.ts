// Hash and stream aggregation. An output row has the aggregates' columns and then the group's values.
// Without input there is no output, even without GROUP BY: TiDB's final step supplies that row.

import type { Aggregation } from "../request.ts";
import type { Row } from "../types/value.ts";
import { type Accumulator, compileAggregate } from "./aggregates.ts";
import { Grouping, type GroupKey } from "./group-key.ts";
import { detached, heldBytesMax, type Input, type Sink, type Stage, sizeOf } from "./stage.ts";

/** Estimates of the memory that an empty group and each of its accumulators take. */
const groupBytes = 160;
const accumulatorBytes = 80;

interface Group {
  readonly values: Row;
  readonly accumulators: readonly Accumulator[];
}

/** If `isStreamed`, the rows of a group are adjacent, so one group is held at a time. */
export function aggregation(executor: Aggregation, input: Input, isStreamed: boolean): Stage {
  const columns = executor.aggFunc.flatMap((expr) => compileAggregate(expr, input));
  const grouping = new Grouping(executor.groupBy.map((expr) => input.compile(expr)));

  function open(next: Sink): Sink {
    const groups = new Map<GroupKey, Group>();
    let bytes = 0;
    let lastKey: GroupKey | undefined;
    let lastGroup: Group | undefined;

    function flush(): boolean {
      let wantsMore = true;
      for (const { accumulators, values } of groups.values()) {
        input.context.budget.startRow();
        wantsMore &&= next.push(
          accumulators.map((accumulator) => accumulator.result()).concat(values),
        );
      }
      groups.clear();
      bytes = 0;
      lastGroup = undefined;
      return wantsMore;
    }

    function addGroup(key: GroupKey): Group {
      const values = grouping.values.map(detached);
      const group = { values, accumulators: columns.map((column) => column.start()) };
      groups.set(detached(key), group);
      bytes += groupBytes + columns.length * accumulatorBytes + 2 * sizeOf(key);
      for (const value of values) bytes += sizeOf(value);
      return group;
    }

    function push(row: Row): boolean {
      const key = grouping.keyOf(row);
      if (lastGroup === undefined || key !== lastKey) {
        if (isStreamed && !flush()) return false;
        lastGroup = groups.get(key) ?? addGroup(key);
        lastKey = key;
      }
      for (const accumulator of lastGroup.accumulators) bytes += accumulator.add(row);
      return bytes <= heldBytesMax || flush();
    }

    return { push, finish: flush };
  }

  return { types: [...columns.map(({ type }) => type), ...grouping.types], open };
}
