/** Splits `key=value` at the first `=`. Without one, the value is undefined. */
export function splitPair(text: string): readonly [key: string, value: string | undefined] {
  const at = text.indexOf('=')
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + 1)]
}

/** The texts that Go accepts as booleans, since scripts for docker use them. */
export function parseGoBoolean(text: string): boolean | undefined {
  if (/^(1|t|true)$/i.test(text)) return true
  return /^(0|f|false)$/i.test(text) ? false : undefined
}

/** Percent-decodes a part of a URL. Invalid input is kept, because people also write passwords unencoded. */
export function percentDecode(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    return text
  }
}

/** Masks the user name and password in a URL, so that it can be shown or stored. */
export function withoutPassword(url: string): string {
  return url.replace(/^(\w+:\/\/)[^/?#]*@/, '$1xxxxx@')
}
