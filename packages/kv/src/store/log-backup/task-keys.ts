// The keys of a log backup in PD's etcd.

/** BR and TiDB define the keys under this prefix. `br log stop` deletes those of its task. */
export const brPrefix = "/tidb/br-stream/";

export interface EtcdRange {
  readonly key: Buffer;
  readonly rangeEnd: Buffer;
}

/** `folder` ends with "/", which "0" follows. */
export function keysUnder(folder: string): EtcdRange {
  return { key: Buffer.from(folder), rangeEnd: Buffer.from(`${folder.slice(0, -1)}0`) };
}

/** The tasks, their pauses and TiDB's checkpoints, without the checkpoints that the stores write. */
export const watchedKeys: EtcdRange = {
  key: keysUnder(`${brPrefix}checkpoint/`).key,
  rangeEnd: keysUnder(`${brPrefix}pause/`).rangeEnd,
};
