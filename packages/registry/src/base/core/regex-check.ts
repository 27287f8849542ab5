// Finds the common ways in which a valid regular expression matches less than its author meant.

/** Returns a clause whose subject is the expression, with the remedy, or null. */
export function regexFault(expression: string, noun: string): string | null {
  // Each class, escape of a class and count becomes a plain group, and flags and names are dropped.
  const plain = expression
    .replace(/\\[pPx]\{[^}]*\}|\\[pP]\w|\\x\w\w|\\[a-zA-Z]|\{\d+,?\d*\}/g, "()")
    .replace(/(?<!\\)\[(?:\[:\^?\w+:\]|\\.|[^\]\\])*\]/g, "()")
    .replace(/\(\?[a-zA-Z-]*\)/g, "")
    .replace(/\(\?(?:[a-zA-Z-]*:|P?<\w+>)/g, "(");
  if (/^\^?\/(?![?*])|\/\$?$/.test(plain))
    return `starts or ends with a slash, which no ${noun} does`;
  if (expression.includes("\\\\")) return "has a doubled backslash; write \\d or \\. with one";
  const foreignTo = noun === "tag" ? /[^\w.\\^$|()*+?-]/u : /[^a-z\d_./\\^$|()*+?-]/u;
  const [foreign] = foreignTo.exec(/\(\?\w*i/.test(expression) ? plain.toLowerCase() : plain) ?? [];
  if (foreign === ",") return "has a comma; join alternatives with |";
  if (foreign !== undefined) return `has "${foreign}", which no ${noun} contains`;
  const [, repeated] = /([\w/-])\*(?:$|[|)$])/.exec(plain) ?? [];
  if (repeated !== undefined) {
    const remedy = `use .* for any text, or [${repeated}]* if you mean it`;
    return `has ${repeated}*, which only repeats "${repeated}"; ${remedy}`;
  }
  // One anchor shows that the author expects a search, as in grep or zot.
  const whole = "must match the whole name";
  if (plain.startsWith("^") && !/(?:\$|\.[*+])[)?]*$/.test(plain))
    return `${whole}; end it with .* or $`;
  if (plain.endsWith("$") && !/^\(*(?:\^|\.[*+])/.test(plain))
    return `${whole}; start it with .* or ^`;
  return null;
}
