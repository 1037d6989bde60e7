import { shellQuote } from '../../client/shell-quote.ts'

/** Prefixes a shell script with `set --`, so that it gets these values as "$1", "$2" and so on. */
export function withArguments(script: string, ...values: readonly (string | number)[]): string {
  return `set -- ${values.map(value => shellQuote(String(value))).join(' ')}\n${script.replace(/^\n/, '')}`
}
