import { dockerfileError } from './dockerfile-error.ts'

const NAMES: readonly string[] = ['syntax', 'escape', 'check']

/** Reads parser directives such as "# check=skip=all", which open the file, one per line. @throws `bad-dockerfile` */
export function directivesOf(lines: readonly string[]): ReadonlyMap<string, string> {
  const found = new Map<string, string>()
  for (const line of lines) {
    const [, word = '', value = ''] = /^#\s*([a-z][a-z0-9]*)\s*=(.+)$/is.exec(line) ?? []
    const name = word.toLowerCase()
    if (!NAMES.includes(name)) break
    if (found.has(name)) throw dockerfileError(`only one ${name} parser directive can be used`)
    found.set(name, value.trim())
  }
  return found
}

/** The first word of the `syntax` or `check` directive, which may follow a "#!" line; '' if there is none. */
export function directiveOf(name: 'syntax' | 'check', text: string): string {
  const lines = text.replace(/^\ufeff/, '').split(/\r?\n/, NAMES.length + 1)
  const value = directivesOf(lines[0]?.startsWith('#!') === true ? lines.slice(1) : lines).get(name)
  return value?.split(' ', 1)[0] ?? ''
}
