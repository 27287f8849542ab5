// How a store recognizes the writes of a restore.

/** The `request_source` in the context of a restore's requests. */
export const restoreSource = "sampan-restore";
