import { dockerfileError, typoHint } from './dockerfile-error.ts'

/** The flags that an instruction takes: "--name=value" once or several times, or "--name[=false]". */
export type FlagKinds = Readonly<Record<string, 'value' | 'values' | 'switch'>>

/** An instruction's flags, validated against its FlagKinds. */
export class Flags {
  readonly #values = new Map<string, string[]>()

  /** @throws `bad-dockerfile` */
  constructor({ flags, line }: { readonly flags: readonly string[]; readonly line: number }, kinds: FlagKinds) {
    for (const flag of flags) {
      const [, name = '', value] = /^--([^=]*)(?:=(.*))?$/s.exec(flag) ?? []
      if (!Object.hasOwn(kinds, name))
        throw dockerfileError(`unknown flag: --${name}${typoHint(name, Object.keys(kinds))}`, line)
      const kind = kinds[name]
      const values = this.#values.get(name) ?? []
      if (values.length > 0 && kind !== 'values') throw dockerfileError(`duplicate flag specified: --${name}`, line)
      if (value === (kind === 'switch' ? '' : undefined))
        throw dockerfileError(`missing a value on flag: --${name}`, line)
      if (kind === 'switch' && !/^(true|false)$/i.test(value ?? 'true'))
        throw dockerfileError(`expecting boolean value for flag --${name}, not: ${value ?? ''}`, line)
      values.push(value ?? 'true')
      this.#values.set(name, values)
    }
  }

  all(name: string): readonly string[] {
    return this.#values.get(name) ?? []
  }

  /** The value of a flag; undefined if it is absent or empty. */
  one(name: string): string | undefined {
    return this.all(name)[0] || undefined
  }

  isOn(name: string): boolean | undefined {
    const value = this.one(name)
    return value === undefined ? undefined : value.toLowerCase() === 'true'
  }
}

/** Takes the words that begin with "--" off the front, and resolves their quotes and escapes. "--" alone ends them. */
export function splitFlags(text: string, escape: string): { readonly flags: readonly string[]; readonly rest: string } {
  const flags: string[] = []
  let at = 0
  while (text.startsWith('--', at)) {
    let flag = ''
    for (let quote = ''; at < text.length && (quote !== '' || !/\s/.test(text.charAt(at))); at++) {
      const char = text.charAt(at)
      if (char === escape) flag += text.charAt(++at)
      else if (char === quote) quote = ''
      else if (quote === '' && (char === '"' || char === "'")) quote = char
      else flag += char
    }
    while (/\s/.test(text.charAt(at))) at++
    if (flag === '--') break
    flags.push(flag)
  }
  return { flags, rest: text.slice(at) }
}
