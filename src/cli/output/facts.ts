/** A `Name: value` line; none for an unknown value. */
export function fact(name: string, value: string | number | boolean | null | undefined): readonly string[] {
  return value === undefined || value === null || value === '' ? [] : [`${name}: ${value}`]
}

/** A heading with indented lines; nothing without lines. */
export function factSection(heading: string, lines: readonly string[]): readonly string[] {
  return lines.length === 0 ? [] : [`${heading}:`, ...indented(lines)]
}

export function indented(lines: readonly string[]): readonly string[] {
  return lines.map(line => ` ${line}`)
}
