/**
 * Splits a value such as `type=bind,"source=/a,b",target=/c`: quotes protect commas, a doubled quote stands for one.
 * @returns undefined when quotes do not enclose a whole field
 */
export function csvFields(text: string): readonly string[] | undefined {
  const fields: string[] = []
  const field = /\s*(?!\s)(?:"((?:[^"]|"")*)"|([^",]*))(,|$)/y
  for (;;) {
    const match = field.exec(text)
    if (match === null) return undefined
    fields.push(match[1]?.replaceAll('""', '"') ?? match[2] ?? '')
    if (match[3] === '') return fields
  }
}
