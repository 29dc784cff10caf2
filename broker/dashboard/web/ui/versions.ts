// The order of versions, as in the broker's text/version_order.hpp.

// The numbers and the suffix of 1.10.0 with any suffix, of v1.10, of 1.10-rc1, and of 1.10 or 3.
const FORMS = [
  /^v?(\d+(?:\.\d+){2,})(.*)$/is,
  /^v(\d+\.\d+)(.*)$/is,
  /^(\d+\.\d+)([-~+][a-z].*)$/is,
  /^(\d+(?:\.\d+)?)()$/,
];

/**
 * Returns the text by which a collator with `numeric` sorts a version: v1.9.0, 1.10.0-rc1, 1.10,
 * 1.10.0+build5. Other text is unchanged. A key, unlike a comparison for each kind of pair, keeps
 * the order consistent in a column that mixes versions and other text.
 */
export function versionSortKey(text: string): string {
  for (const form of FORMS) {
    const [, numbers, suffix = ""] = form.exec(text) ?? [];
    if (numbers === undefined) continue;
    // The collator puts a space before a dot, so 1.10 with any suffix is before 1.10.1.
    return `${numbers.replace(/(\.0+)+$/, "")} ${/^[-~]/.test(suffix) ? 0 : 1} ${suffix}`;
  }
  return text;
}
