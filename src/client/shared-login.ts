import { rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Endpoint } from './endpoint.ts'
import { makeSocketFolder } from './socket-folder.ts'
import { readSshSettings, sshArguments } from './ssh-connection.ts'

/** Ends a silently dead connection after 15 seconds; otherwise the command would wait forever. */
const KEEPALIVE = ['ServerAliveInterval=5', 'ServerAliveCountMax=3']
/** The login ends by itself this long after its last connection, also if the command was killed. */
const PERSIST_SECONDS = 3

/**
 * Multiplexes all connections to an `ssh://` endpoint over one login (ControlMaster), for commands with many concurrent
 * requests. Not on Windows, whose OpenSSH lacks it, nor if the user has configured a ControlPath.
 */
export async function shareLogin(endpoint: Endpoint): Promise<{ readonly endpoint: Endpoint } & Disposable> {
  if (endpoint.kind !== 'ssh') return { endpoint, [Symbol.dispose]: () => undefined }
  const plain = sshArguments(endpoint)
  const folder = process.platform === 'win32' || (await hasControlPath(plain)) ? undefined : makeSocketFolder()
  const sharing =
    folder === undefined
      ? []
      : ['ControlMaster=auto', `ControlPath=${join(folder, 's')}`, `ControlPersist=${PERSIST_SECONDS}`]
  const next = endpoint.fallback && (await shareLogin(endpoint.fallback))
  return {
    endpoint: {
      ...endpoint,
      ...(next && { fallback: next.endpoint }),
      sshArguments: [...[...sharing, ...KEEPALIVE].flatMap(each => ['-o', each]), ...plain],
    },
    [Symbol.dispose]: () => {
      next?.[Symbol.dispose]()
      if (folder !== undefined) rmSync(folder, { recursive: true, force: true })
    },
  }
}

async function hasControlPath(args: readonly string[]): Promise<boolean> {
  return /^controlpath /m.test(await readSshSettings(args))
}
