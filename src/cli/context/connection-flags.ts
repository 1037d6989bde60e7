import type { ConnectionOptions } from '../../client/resolve-endpoint.ts'
import type { Input } from '../command/command.ts'
import { text, toggle, type Flags } from '../command/flag.ts'

/** Global flags that select the daemon, named as in the docker CLI. */
export const CONNECTION_FLAGS = {
  config: text('Directory of client config files (default ~/.docker)'),
  context: text('Context to use (overrides $DOCKER_HOST)', { short: 'c' }),
  host: text('Daemon: unix:///PATH, tcp://HOST:PORT or ssh://HOST', { short: 'H', value: 'list' }),
  tls: toggle('Connect by TLS; --tlsverify does so too'),
  tlscacert: text('CA certificate file (default ~/.docker/ca.pem)'),
  tlscert: text('TLS certificate file (default ~/.docker/cert.pem)'),
  tlskey: text('TLS key file (default ~/.docker/key.pem)'),
  tlsverify: toggle("Use TLS and verify the daemon's certificate"),
}

/** The connection flags that were given explicitly, because `--tls=false` differs from an absent flag. */
export function givenConnection({ flags, given }: Input<Flags>): ConnectionOptions {
  return Object.fromEntries(
    Object.keys(CONNECTION_FLAGS).flatMap(name => (given.has(name) ? [[name, flags[name]]] : [])),
  )
}
