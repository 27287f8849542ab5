// The value of `diskReserve`: a percentage of the disk, or a size.

import { err, ok } from "@sampan/env";
import type { DiskReserve } from "@sampan/p2p/pieces";
import { type Kind, size } from "./kind.ts";

const bytes = size({ min: "0B", max: "1000TiB" });
const percentMax = 90;

export const diskReserve: Kind<DiskReserve> = {
  name: "percentage or size",
  placeholder: "PERCENT|SIZE",
  allowed: `a percentage up to ${percentMax}% such as 20%, or a size such as 10GiB`,
  parse(text) {
    if (!text.includes("%")) {
      // `20` is more likely to mean a percentage than a number of bytes.
      if (/^\s*[\d.]+\s*$/.test(text) && Number(text) !== 0) return err("has no unit");
      const parsed = bytes.parse(text);
      return parsed.ok ? ok({ share: 1, bytes: parsed.value }) : parsed;
    }
    const [, percent] = /^\s*(\d{1,3}(?:\.\d{1,2})?)\s*%\s*$/.exec(text) ?? [];
    if (percent === undefined) return err("is not a percentage");
    if (Number(percent) > percentMax) return err(`is above ${percentMax}%`);
    return ok({ share: Number(percent) / 100, bytes: Infinity });
  },
};
