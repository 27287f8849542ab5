// Finds numbers whose separators mean different things in different countries: `1.500` is one and a
// half in English and fifteen hundred in German, and `1,500` is the reverse.

/** Returns why a number in the text could be misread and how to write it, or null. */
export function separatorProblem(text: string): string | null {
  // The hint repeats the unit, because a bare number may mean bytes.
  for (const [, number = "", unit] of text.matchAll(/(\d+(?:[.,'’_\s]\d+)*)\s*([a-z]*)/gi)) {
    const [, whole, separator, fraction = ""] = /^([1-9]\d{0,2})([.,])(\d{3})$/.exec(number) ?? [];
    if (whole !== undefined) {
      const decimal = Number(`${whole}.${fraction}`);
      const spelled = fraction.endsWith("0") ? `${decimal}` : `${decimal}0`;
      const name = separator === "," ? "comma" : "point";
      const remedy = `write ${whole}${fraction}${unit} or ${spelled}${unit}`;
      return `has a ${name} that may separate thousands or decimals (${remedy})`;
    }
    const [, groups, , decimals] =
      /^([1-9]\d{0,2}([.,'’_\s])\d{3}(?:\2\d{3})*)(?:(?!\2)[.,](\d+))?$/.exec(number) ?? [];
    if (groups !== undefined) {
      const plain = groups.replace(/\D/g, "") + (decimals === undefined ? "" : `.${decimals}`);
      return `has a thousands separator (write ${plain}${unit})`;
    }
    if (/^\d+,\d+$/.test(number)) {
      return `has a decimal comma (write ${number.replace(",", ".")}${unit})`;
    }
  }
  return null;
}
