// The rows of the write CF that wait for a consumer. They are packed, so their memory is what is counted.

import type { WriteBatch } from "../../engine/engine.ts";
import { createWriteBatch } from "../../engine/write-batch.ts";

/** A page takes a few milliseconds to decode. */
const pageBytes = 120 * 1024;

export class RowQueue {
  #pages: WriteBatch[] = [];
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  /** Copies the row. */
  // hot path
  add(key: Buffer, record: Buffer): void {
    let page = this.#pages.at(-1);
    if (page === undefined || page.bytes >= pageBytes) {
      page = createWriteBatch();
      this.#pages.push(page);
    }
    page.put("write", key, record);
    this.#bytes += key.length + record.length;
  }

  takePages(): WriteBatch[] {
    this.#bytes = 0;
    return this.#pages.splice(0);
  }
}
