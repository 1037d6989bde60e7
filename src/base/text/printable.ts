/** ECMA-48 control sequences (CSI) and strings (OSC and the like). Removing only their ESC would leave garbage. */
const SEQUENCE = /\x1b\[[0-?]*[ -/]*[@-~]|\x1b[\]PX^_][^\x07\x1b]*(?:\x07|\x1b\\)/g
/** C0 but tab and line feed, DEL, C1, and the characters that reverse the direction of text. */
const CONTROL = /[\0-\x08\x0b-\x1f\x7f-\x9f\u202a-\u202e\u2066-\u2069]/g
const LINE_BREAK = /[\t\n\r\u2028\u2029]+/g

/**
 * Escapes control characters, so that untrusted text cannot control a terminal. JSON stays valid, with the same data.
 */
export function printable(text: string): string {
  return text
    .replaceAll('\r\n', '\n')
    .replace(CONTROL, found => `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`)
}

/** As printable(), in one line, so that it cannot pose as a further row of a table. */
export function printableLine(text: string): string {
  return printable(text.replace(LINE_BREAK, ' '))
}

/** What a program has printed, in one line and without its colours and cursor movements. */
export function plainOutput(text: string): string {
  return printableLine(text.replace(SEQUENCE, '')).trim()
}

/** A message without the confidential values that it may quote. */
export function maskValues(message: string, values: ReadonlySet<string> | undefined): string {
  if (values === undefined || values.size === 0) return message
  const longestFirst = [...values].sort((a, b) => b.length - a.length)
  return longestFirst.reduce((text, value) => text.replaceAll(value, '(decrypted)'), message)
}
