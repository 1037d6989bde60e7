/** Where to cut UTF-8 text at `end` or up to three bytes before it, so that no character is split. */
export function wholeCharactersEnd(bytes: Uint8Array, end = bytes.length): number {
  for (let back = 1; back <= 3 && back < end; back++) {
    const byte = bytes[end - back] ?? 0
    // The leading ones of a character's first byte give its length; later bytes have a single one.
    const length = Math.clz32(~byte << 24)
    if (length !== 1) return length > back ? end - back : end
  }
  return end
}
