// The messages of the package table in the SBOM tab.

import { defineMessages } from "../../../i18n/messages.ts";

export const { useText: useSbomText } = defineMessages(
  "sbom",
  {
    supplier: "Supplier",
    checksum: "Checksum",
    guessed: "Guessed",
    guessedHint: "The package does not state this. It was inferred from a file name or the like.",
    partOf: "Part of {{name}}",
  },
  {
    supplier: "供应商",
    checksum: "校验和",
    guessed: "推测",
    guessedHint: "组件未声明此信息，系根据文件名等推测得出。",
    partOf: "属于 {{name}}",
  },
);
