// The refusal of a store whose format record is damaged.

/** The record has no repair, because a wrong guess of the format could skip a migration. */
export const damagedFormatText =
  "the metadata's format record is damaged; restore a backup into an empty store with " +
  "sampan backup restore, or fill one from the blobs with sampan store rebuild";
