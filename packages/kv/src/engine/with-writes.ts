// Wraps an engine to redirect its writes, for example through a Raft group.

import type { Engine } from "./engine.ts";

/** Returns an engine that reads from `engine` and writes through `write`. */
export function withWrites(engine: Engine, write: Engine["write"]): Engine {
  return {
    get: (family, key, snapshot) => engine.get(family, key, snapshot),
    getMany: (...read) => engine.getMany(...read),
    first: (family, bounds, snapshot) => engine.first(family, bounds, snapshot),
    snapshot: () => engine.snapshot(),
    iterate: (family, options) => engine.iterate(family, options),
    ...(engine.iterateVisible && { iterateVisible: engine.iterateVisible.bind(engine) }),
    ...(engine.readVisible && { readVisible: engine.readVisible.bind(engine) }),
    ...(engine.shareSnapshot && { shareSnapshot: engine.shareSnapshot.bind(engine) }),
    ...(engine.bulkReader && { bulkReader: engine.bulkReader.bind(engine) }),
    ...(engine.approximateSize && { approximateSize: engine.approximateSize.bind(engine) }),
    ...(engine.measure && { measure: engine.measure.bind(engine) }),
    ...(engine.oldestRead && { oldestRead: engine.oldestRead.bind(engine) }),
    ...(engine.trackRead && { trackRead: engine.trackRead.bind(engine) }),
    ...(engine.probeReads && { probeReads: engine.probeReads.bind(engine) }),
    ...(engine.tables && { tables: engine.tables }),
    checkpoint: (directory) => engine.checkpoint(directory),
    close: () => engine.close(),
    write,
  };
}
