/** The first and the last of a run of code points, or of bytes. */
export type Range = readonly [first: number, last: number]

/** The code points whose UTF-8 has two, three and four bytes. Surrogates have none. */
const MULTIBYTE_RANGES: readonly Range[] = [
  [0x80, 0x7ff],
  [0x800, 0xd7ff],
  [0xe000, 0xffff],
  [0x10000, 0x10ffff],
]

/** The UTF-8 of a range's code points above ASCII: alternatives, each with a range for each byte. */
export function utf8Sequences([first, last]: Range): readonly (readonly Range[])[] {
  return MULTIBYTE_RANGES.flatMap(([low, high]) => splitUtf8Range(Math.max(first, low), Math.min(last, high)))
}

/** Splits until each byte of a part varies independently of the others. */
function splitUtf8Range(first: number, last: number): readonly (readonly Range[])[] {
  if (first > last) return []
  for (const mask of [0x3f, 0xfff, 0x3ffff]) {
    if ((first | mask) === (last | mask)) break
    if ((first & mask) !== 0)
      return [...splitUtf8Range(first, first | mask), ...splitUtf8Range((first | mask) + 1, last)]
    if ((last & mask) !== mask)
      return [...splitUtf8Range(first, (last & ~mask) - 1), ...splitUtf8Range(last & ~mask, last)]
  }
  const encoder = new TextEncoder()
  const ends = encoder.encode(String.fromCodePoint(last))
  return [Array.from(encoder.encode(String.fromCodePoint(first)), (byte, at): Range => [byte, ends[at] ?? byte])]
}
