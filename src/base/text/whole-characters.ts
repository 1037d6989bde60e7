/** Where to cut UTF-8 text at `end` or up to three bytes before it, so that no character is split. */
export function wholeCharactersEnd(bytes: Uint8Array, end = bytes.length): number {
  for (let back = 1; back <= 3 && back < end; back++) {
    const byte = bytes[end - back] ?? 0
    // The number of leading 1 bits in a character's first byte is its length; continuation bytes have exactly one.
    const length = Math.clz32(~byte << 24)
    if (length !== 1) return length > back ? end - back : end
  }
  return end
}
