import type { FollowSource } from '../../../api/generated/follow.ts'
import { ShoalError } from '../../../base/errors.ts'

const SOURCE_URL_LENGTH_MAX = 1_000
const SCP_STYLE = /^(?:(\w[\w.-]*)@)?(\w[\w.-]+|\[[0-9a-f:]+\]):(?!\/\/)([^-:].*)$/i
const HOST_PATTERN = /^(\w[\w.-]*|\[[0-9a-f:]+\])$/
/** Matches branch names that git does not allow. */
const BAD_REF = /^[-/.]|[\s~^:?*[\\]|\.\.|@\{|\/\/|[/.]$/
const SYNTAX_HINT = 'write git@HOST:PATH, ssh://… or https://…, and after it #BRANCH or #BRANCH:FOLDER if needed'

export interface GitServer {
  readonly scheme: 'ssh' | 'https'
  /** Host name or IP address; IPv6 without brackets. */
  readonly host: string
  readonly port: number
  /** Scheme, host and port, such as `https://example.com:443`. */
  readonly origin: string
}

export interface GitSource extends Pick<FollowSource, 'remote' | 'ref' | 'folder'> {
  readonly server: GitServer
  /** The user name from an HTTPS URL. It is stripped from `remote`. */
  readonly username: string
}

/**
 * Parses `URL[#BRANCH[:FOLDER]]`. Error messages do not quote the input, which may contain a password.
 * @throws ShoalError `bad-repository`
 */
export function parseGitSource(given: string): GitSource {
  const text = given.trim()
  if (text.length > SOURCE_URL_LENGTH_MAX) throw badRepository(`it is longer than ${SOURCE_URL_LENGTH_MAX} characters`)
  const [address = '', fragment = ''] = text.split(/#(.*)/s)
  const [ref = '', path = ''] = fragment.split(/:(.*)/s)
  if (/[\0-\x1f\x7f]/.test(text) || /\s/.test(address))
    throw badRepository(`it has a blank or a control character; ${SYNTAX_HINT}`)
  if (BAD_REF.test(ref)) throw badRepository('what follows the # is not the name of a branch or tag')
  const names = path.split(/[/\\]/).filter(name => name !== '' && name !== '.')
  if (names.includes('..')) throw badRepository('the folder must be in the repository')
  return { ...parseRemote(address), ref, folder: names.join('/') }
}

export function formatGitSource({ remote, ref, folder }: Pick<FollowSource, 'remote' | 'ref' | 'folder'>): string {
  return `${remote}${ref === '' && folder === '' ? '' : `#${ref}`}${folder === '' ? '' : `:${folder}`}`
}

function parseRemote(address: string): Pick<GitSource, 'remote' | 'server' | 'username'> {
  const [, , host, path = ''] = SCP_STYLE.exec(address) ?? []
  if (host !== undefined && !path.includes('@'))
    return { remote: address, server: serverOf('ssh', host, ''), username: '' }
  if (/^(http|git):\/\//i.test(address))
    throw badRepository('anyone on the network path could inject commits; use https:// or SSH')
  if (!/^(https|ssh):\/\//i.test(address) || !URL.canParse(address)) throw badRepository(SYNTAX_HINT)
  const url = new URL(address)
  const scheme = url.protocol === 'ssh:' ? 'ssh' : 'https'
  // Git hosts also accept a token as the user name, so names that look like tokens are rejected too.
  if (
    url.password !== '' ||
    url.search !== '' ||
    !/^(\w[\w.-]{0,31})?$/.test(url.username) ||
    /^glpat-/.test(url.username)
  )
    throw badRepository(
      'it is shown to viewers, so it can have no password, token or query; use --username and --password-stdin',
    )
  if (!HOST_PATTERN.test(url.hostname) || url.pathname.length < 2) throw badRepository(SYNTAX_HINT)
  const username = scheme === 'https' ? url.username : ''
  if (scheme === 'https') url.username = ''
  return { remote: url.href, server: serverOf(scheme, url.hostname, url.port), username }
}

function serverOf(scheme: GitServer['scheme'], name: string, given: string): GitServer {
  const [host, port] = [name.toLowerCase(), Number(given) || (scheme === 'ssh' ? 22 : 443)]
  return { scheme, host: host.replace(/^\[|\]$/g, ''), port, origin: `${scheme}://${host}:${port}` }
}

function badRepository(problem: string): ShoalError {
  return new ShoalError('invalid-argument', 'bad-repository', `invalid address of a repository: ${problem}`)
}
