import { shellQuote } from '../../client/shell-quote.ts'

/** A shell script that finds these values in "$1", "$2" and so on. */
export function withArguments(script: string, ...values: readonly (string | number)[]): string {
  return `set -- ${values.map(value => shellQuote(String(value))).join(' ')}\n${script.replace(/^\n/, '')}`
}
