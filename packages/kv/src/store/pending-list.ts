// hot path
// A linked list for requests in flight. A long-lived `Set` is costly for them: V8 keeps replacing its
// table, and the dead tables keep their items alive until the next full collection.

/** Only the list changes these fields. All are null once the item has been removed. */
export interface Link<Item> {
  item: Item | null;
  previous: Link<Item> | null;
  next: Link<Item> | null;
}

export class PendingList<Item extends object> {
  readonly #head: Link<Item> = { item: null, previous: null, next: null };
  #tail = this.#head;

  get isEmpty(): boolean {
    return this.#head.next === null;
  }

  add(item: Item): Link<Item> {
    const link: Link<Item> = { item, previous: this.#tail, next: null };
    this.#tail.next = link;
    this.#tail = link;
    return link;
  }

  /** Returns false if the item was already removed. */
  remove(link: Link<Item>): boolean {
    const { next, previous } = link;
    if (previous === null) return false;
    previous.next = next;
    if (next === null) this.#tail = previous;
    else next.previous = previous;
    link.item = null;
    link.previous = null;
    link.next = null;
    return true;
  }

  /** Returns a copy, oldest first. */
  items(): Item[] {
    const items: Item[] = [];
    for (let link = this.#head.next; link?.item; link = link.next) items.push(link.item);
    return items;
  }
}
