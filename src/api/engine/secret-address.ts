/** The text `secret://NAME`, by which users make a variable a secret. */

/** The secret that a value names, if it is `secret://NAME` as a whole. */
export function secretNamedBy(value: string | null | undefined): string | undefined {
  return /^secret:\/\/([\w.-]+)$/.exec(value ?? '')?.[1]
}

/** The secret that an entry `VARIABLE=secret://NAME` names. */
export function secretNamedIn(entry: string): string | undefined {
  return secretNamedBy(/=(.*)/s.exec(entry)?.[1])
}

export function secretAddress(name: string): string {
  return `secret://${name}`
}

/** The template that gives a service's variable the text `secret://NAME` itself. */
export function literalAddress(name: string): string {
  return `{{"${secretAddress(name)}"}}`
}

export function isLiteralAddress(value: string): boolean {
  return /^\{\{"secret:\/\/[\w.-]+"\}\}$/.test(value)
}

/** An entry `VARIABLE=VALUE` of a service, written so that its value names no secret. */
export function literalEntry(entry: string): string {
  const name = secretNamedIn(entry)
  return name === undefined ? entry : entry.replace(/=.*/, `=${literalAddress(name)}`)
}

/** A warning for an entry `VARIABLE=secret://NAME` in a place that takes no secrets; none for other entries. */
export function plainTextWarnings(entry: string): readonly string[] {
  if (secretNamedIn(entry) === undefined) return []
  return [`${entry} is plain text here: only a variable of a service can be a secret`]
}
