// Files that the user saves.

type Cell = string | number | boolean;

/** A spreadsheet would run a string that looks like a formula, so it gets an apostrophe. */
function csvCell(cell: Cell): string {
  if (typeof cell !== "string") return String(cell);
  const isFormula = /^\s*[=+\-@\uff1d\uff0b\uff0d\uff20]|^[\t\r\n]/.test(cell);
  const isNumber = /^-\d+(\.\d+)?$/.test(cell);
  return `"${isFormula && !isNumber ? "'" : ""}${cell.replaceAll('"', '""')}"`;
}

// What a spreadsheet reads as a number, a date or a time, such as 007, 1.10, 3E5 and 1-Mar.
const VALUE =
  /^(?=.*\d)\P{L}*(e|[ap]m|(jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)\p{L}*)?\P{L}*$/iu;

/**
 * For a string that must return unchanged from a spreadsheet. It gets an apostrophe if the
 * spreadsheet would rewrite it, or if it has one, so that the reader can always drop the first.
 */
export function verbatim(text: string): string {
  if (/^(0|-?[1-9]\d{0,10})$/.test(text)) return text;
  return VALUE.test(text) || /^['\s]|^(true|false)$/i.test(text) ? `'${text}` : text;
}

/** The byte order mark makes Excel read the file as UTF-8. */
export function csv(rows: Cell[][]): string {
  return "\ufeff" + rows.map((row) => row.map(csvCell).join(",") + "\r\n").join("");
}

export function download(name: string, type: string, content: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([content], { type }));
  link.download = name;
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 10_000);
}
