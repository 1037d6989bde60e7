import { percentDecode, withoutPassword } from '../../src/base/text/parse-values.ts'
import { ShoalError } from '../../src/base/errors.ts'
import { pathNames } from './path-names.ts'

/** A git repository as ADD and build contexts name it: "https://example.com/site.git#v1:docs". */
export interface GitAddress {
  /** The URL to pass to git, without the query and fragment. */
  readonly remote: string
  /** Branch, tag or commit; '' for the default branch. */
  readonly ref: string
  /** Directory in the repository; '' for all of it. */
  readonly directory: string
  /** Commit that `ref` must be, or its first digits; '' for any. */
  readonly checksum: string
  readonly keepGitDir: boolean | undefined
  readonly submodules: boolean
}

const SCP_STYLE = /^([\w.-]+@[\w.-]+:[^?#]+)(?:\?([^#]*))?(?:#(.*))?$/
const SWITCHES: readonly string[] = ['keep-git-dir', 'submodules']

/**
 * Parses a repository address; undefined if the text is not one. An HTTP URL is one if its path ends with ".git".
 * @throws `bad-dockerfile` for options that do not exist or contradict each other
 */
export function parseGitAddress(text: string): GitAddress | undefined {
  if (!/^(https?|git|ssh):\/\//i.test(text)) {
    const [, remote, query = '', fragment = ''] = SCP_STYLE.exec(text) ?? []
    return remote === undefined ? undefined : withOptions(remote, query, fragment)
  }
  let url: URL
  try {
    url = new URL(text)
  } catch {
    return undefined
  }
  if (/^https?:$/.test(url.protocol) && !url.pathname.endsWith('.git')) return undefined
  const [query, fragment] = [url.search.slice(1), percentDecode(url.hash.slice(1))]
  url.search = ''
  url.hash = ''
  return withOptions(url.href, query, fragment)
}

function withOptions(remote: string, query: string, fragment: string): GitAddress {
  const [ref = '', directory = ''] = fragment.split(/:(.*)/s)
  const options = new Map(new URLSearchParams(query))
  const take = (name: string): string => {
    const value = options.get(name) ?? ''
    options.delete(name)
    return value
  }
  const refs = [ref, take('ref'), prefixed('refs/tags/', take('tag')), prefixed('refs/heads/', take('branch'))]
  const switches = new Map(
    SWITCHES.filter(name => options.has(name)).map(name => [name, parseSwitch(name, take(name))]),
  )
  const address = {
    remote,
    ref: singleValue('ref', refs),
    directory: pathNames(singleValue('subdir', [directory, take('subdir')])).join('/'),
    checksum: singleValue('checksum', [take('checksum'), take('commit')]),
    keepGitDir: switches.get('keep-git-dir'),
    submodules: switches.get('submodules') ?? true,
  }
  const [unknown] = options.keys()
  if (unknown !== undefined) throw invalidAddress(remote, `unexpected query ${JSON.stringify(unknown)}`)
  if (/^-|[\s\\]|\.\./.test(address.ref)) throw invalidAddress(remote, `invalid ref ${JSON.stringify(address.ref)}`)
  return address

  function singleValue(name: string, values: readonly string[]): string {
    const [first = '', second] = [...new Set(values.filter(value => value !== ''))]
    if (second !== undefined) throw invalidAddress(remote, `${name} conflicts: ${first} and ${second}`)
    return first
  }
  function parseSwitch(name: string, value: string): boolean {
    if (!/^(|1|t|true|0|f|false)$/i.test(value)) throw invalidAddress(remote, `invalid ${name} value: ${value}`)
    return !/^(0|f)/i.test(value)
  }
}

function prefixed(prefix: string, name: string): string {
  return name === '' || name.startsWith(prefix) ? name : `${prefix}${name}`
}

function invalidAddress(remote: string, problem: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-dockerfile', `git repository ${withoutPassword(remote)}: ${problem}`)
}
