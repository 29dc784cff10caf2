// Files that the user saves.

type Cell = string | number | boolean;

/** A spreadsheet would run a string that looks like a formula, so it gets an apostrophe. */
function csvCell(cell: Cell): string {
  if (typeof cell !== "string") return String(cell);
  const isFormula = /^\s*[=+\-@\uff1d\uff0b\uff0d\uff20]|^[\t\r\n]/.test(cell);
  const isNumber = /^-\d+(\.\d+)?$/.test(cell);
  return `"${isFormula && !isNumber ? "'" : ""}${cell.replaceAll('"', '""')}"`;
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
