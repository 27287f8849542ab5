// Formats rows of CSV (RFC 4180), whose cells a spreadsheet reads as text and never as formulas.

/** Quotes every cell, and ends the row with CRLF. */
export function csvLine(cells: readonly string[]): string {
  return `${cells.map(asText).map(quoted).join(",")}\r\n`;
}

/** As in Harbor's exports, quotes only the cells that need it, and ends the row with LF. */
export function harborCsvLine(cells: readonly string[]): string {
  const fields = cells.map(asText).map((cell) => (/[",;]/.test(cell) ? quoted(cell) : cell));
  return `${fields.join(",")}\n`;
}

function quoted(cell: string): string {
  return `"${cell.replaceAll('"', '""')}"`;
}

/**
 * Package names come from the image, and a spreadsheet runs a cell that looks like a formula. An
 * apostrophe makes it text. Some spreadsheets skip leading spaces or accept the full-width signs, and
 * in some locales they split at semicolons despite the quotes, so each part is made text.
 */
function asText(cell: string): string {
  return cell
    .replace(/\p{Cc}+/gu, " ")
    .split(";")
    .map((part) => (/^[\s"]*[=+\-@\uff1d\uff0b\uff0d\uff20]/.test(part) ? `'${part}` : part))
    .join(";");
}
