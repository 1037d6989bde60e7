export interface RawMember {
  readonly name: string
  readonly data?: Buffer | string
  readonly type?: string
  readonly link?: string
  readonly sizeField?: Buffer
  /** Further text in the header, by its offset. */
  readonly fields?: Readonly<Record<number, string>>
}
const BLOCK = 512

/** A tar, byte by byte, so that it may say what no archiver would write. */
export function rawTarOf(members: readonly RawMember[]): Buffer {
  return Buffer.concat([
    ...members.flatMap(member => {
      const data = Buffer.from(member.data ?? '')
      return [headerOf(member, data.length), data, Buffer.alloc((BLOCK - (data.length % BLOCK)) % BLOCK)]
    }),
    Buffer.alloc(2 * BLOCK),
  ])
}

function headerOf({ name, type = '0', link = '', sizeField, fields = {} }: RawMember, size: number): Buffer {
  const header = Buffer.alloc(BLOCK)
  const put = (at: number, text: string): void => {
    header.write(text, at)
  }
  put(0, name.slice(0, 99))
  put(100, '0000755\0')
  put(108, '0000000\0')
  put(116, '0000000\0')
  put(124, `${size.toString(8).padStart(11, '0')}\0`)
  sizeField?.copy(header, 124)
  put(136, '00000000000\0')
  put(148, '        ')
  put(156, type)
  put(157, link.slice(0, 99))
  put(257, 'ustar\x0000')
  put(329, '0000000\0')
  put(337, '0000000\0')
  for (const [at, text] of Object.entries(fields)) put(Number(at), text)
  put(
    148,
    `${header
      .reduce((sum, byte) => sum + byte, 0)
      .toString(8)
      .padStart(6, '0')}\0 `,
  )
  return header
}

/** An extended header: of the next member, or with type g of all that follow. */
export function paxHeader(records: readonly (readonly [key: string, value: string])[], type = 'x'): RawMember {
  const lines = records.map(([key, value]) => {
    const rest = ` ${key}=${value}\n`
    // The length counts its own digits.
    return `${rest.length + String(rest.length + String(rest.length).length).length}${rest}`
  })
  return { name: 'pax', type, data: lines.join('') }
}
