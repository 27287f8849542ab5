// Reads a number that a user typed, in the same way in every language.

export type TypedNumber =
  | { readonly value: number | "" }
  | { readonly problem: "notNumber" | "notWhole" }
  /** `whole` is the number if the separators group thousands. */
  | { readonly problem: "separator"; readonly whole: string };

/** `1,5` and `1.5` are the same number. `1,500` and `1.500` are refused: each may be 1500 or 1.5. */
export function readNumber(typed: string, allowDecimal: boolean): TypedNumber {
  // Chinese input methods produce full-width digits and stops.
  const text = typed.normalize("NFKC").replace("。", ".").trim();
  if (text === "") return { value: "" };
  if (/^[1-9]\d{0,2}(?:[.,'’\s]\d{3})+$/.test(text)) {
    return { problem: "separator", whole: text.replace(/\D/g, "") };
  }
  if (!/^(?:\d+[.,]?\d*|[.,]\d+)$/.test(text)) return { problem: "notNumber" };
  if (!allowDecimal && /\D/.test(text)) return { problem: "notWhole" };
  return { value: Number(text.replace(",", ".")) };
}
