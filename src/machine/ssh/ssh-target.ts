import { ShoalError } from '../../base/errors.ts'
import { describeEndpoint, parseHost } from '../../client/endpoint.ts'
import { keyArguments } from '../../client/ssh-connection.ts'

/** A login. `host` may be an alias of the user's SSH configuration. */
export interface SshTarget {
  readonly host: string
  readonly user?: string
  readonly port?: number
  /** The private key to log in with, instead of those of the user's configuration. */
  readonly keyFile?: string
}

/**
 * Reads `[ssh://][USER@]HOST[:PORT]`; an IPv6 address needs brackets only before a port.
 * @throws ShoalError `bad-host`
 */
export function parseSshTarget(text: string): SshTarget {
  const bare = text.trim().replace(/^ssh:\/\//i, '')
  const endpoint = parseHost(`ssh://${bare.replace(/(?<=^|@)([0-9a-f]*:[0-9a-f]*:[0-9a-f:.]*)$/i, '[$1]')}`)
  // Allow only shell-safe characters: targets also come from node labels, and ssh may pass them to a ProxyCommand.
  if (endpoint.kind !== 'ssh' || endpoint.path !== undefined || !/^[\w.:@%+[\]-]+$/.test(bare))
    throw new ShoalError('invalid-argument', 'bad-host', `invalid host ${text}: use USER@HOST or USER@HOST:PORT`)
  const { kind: _kind, ...target } = endpoint
  return target
}

export function describeTarget(target: SshTarget): string {
  return describeEndpoint({ kind: 'ssh', ...target }).slice('ssh://'.length)
}

/** The last arguments of `ssh` before the remote command. */
export function loginArguments({ host, user, port, keyFile }: SshTarget): readonly string[] {
  const account = [...(user === undefined ? [] : ['-l', user]), ...(port === undefined ? [] : ['-p', `${port}`])]
  return [...keyArguments(keyFile), ...account, '--', host]
}
