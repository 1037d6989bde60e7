/** A message without the confidential values that it may quote. */
export function maskValues(message: string, values: ReadonlySet<string> | undefined): string {
  if (values === undefined || values.size === 0) return message
  const longestFirst = [...values].sort((a, b) => b.length - a.length)
  return longestFirst.reduce((text, value) => text.replaceAll(value, '(decrypted)'), message)
}
