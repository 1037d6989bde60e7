/** Builds the API's `filters` parameter from `name=value` strings and fixed filters. */
export function filtersOf(
  texts: readonly string[] = [],
  fixed: Readonly<Record<string, readonly string[]>> = {},
): string {
  const filters: Record<string, string[]> = Object.fromEntries(
    Object.entries(fixed).map(([key, values]) => [key, [...values]]),
  )
  for (const text of texts) {
    const at = text.indexOf('=')
    const key = at < 0 ? text : text.slice(0, at)
    ;(filters[key] ??= []).push(at < 0 ? '' : text.slice(at + 1))
  }
  return JSON.stringify(filters)
}
