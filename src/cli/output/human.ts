/** The first 12 characters of an id, without "sha256:". */
export function shortId(id: string): string {
  return id.replace(/^sha256:/, '').slice(0, 12)
}

/** Text cut to `length` with an ellipsis. */
export function truncate(text: string, length: number): string {
  return text.length > length ? `${text.slice(0, length - 1)}…` : text
}

/** Sorts as Docker does: web.2 before web.10, capitals before small letters. */
export function compareNatural(a: string, b: string): number {
  const [left, right] = [a.split(/(\d+)/), b.split(/(\d+)/)]
  for (const [at, part] of left.entries()) {
    const other = right[at]
    if (other === undefined) return 1
    if (part === other) continue
    const difference = at % 2 === 1 ? Number(part) - Number(other) : 0
    return difference !== 0 ? difference : part < other ? -1 : 1
  }
  return left.length - right.length
}
