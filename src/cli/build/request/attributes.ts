import { badValue, pairsOf } from '../../container/values.ts'

export type Attributes = Record<string, string>

/** Reads a value such as `type=local,dest=out`. @throws `bad-usage` */
export function parseTypedAttributes(
  flag: string,
  text: string,
): { readonly type: string; readonly attrs: Attributes } {
  const pairs = pairsOf(flag, text).map(([key, value]): [string, string] => {
    if (value === undefined) throw badValue(flag, text, `"${key}" is not KEY=VALUE`)
    return [key, value]
  })
  const { type = '', ...attrs } = Object.fromEntries(pairs)
  if (type === '') throw badValue(flag, text, 'type=… is missing')
  return { type, attrs }
}

/** Accepts Go's spellings of true, as daemons do. */
export function isTrue(text = ''): boolean {
  return /^(1|t|true)$/i.test(text)
}

export function isFalse(text = ''): boolean {
  return /^(0|f|false)$/i.test(text)
}
