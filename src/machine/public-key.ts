import { existsSync, readFileSync } from 'node:fs'
import { machineProblem, type MachineDeps } from './machine-parts.ts'
import { runTool } from './ssh/run-tool.ts'
import { sshSettings } from './ssh/ssh-config.ts'

/**
 * Chooses the SSH key for new machines: `file`, else the agent's first key, else the first that ssh would offer. A key
 * that ssh does not offer only causes a warning, since a `Host` or `Match` section may add it for the new address.
 */
export async function choosePublicKey(
  file: string | undefined,
  deps: MachineDeps,
): Promise<{ readonly key: string; readonly warning?: string }> {
  const read = (path: string): string => (existsSync(path) ? readFileSync(path, 'utf8') : '')
  const offered = keysIn([
    (await runTool(['ssh-add', '-L'], deps)).stdout,
    ...(await sshSettings('identityfile', { host: 'new-machine' }, deps)).map(path => read(`${path}.pub`)),
  ])
  const [key] = file === undefined ? offered : keysIn([read(`${file}.pub`), read(file)])
  if (key === undefined)
    throw machineProblem(
      file === undefined
        ? 'there is no SSH key to put on the machines. Make one with "ssh-keygen -t ed25519", or name it with --ssh-key'
        : `--ssh-key: ${file} is not a public key of OpenSSH`,
    )
  if (offered.includes(key)) return { key }
  return {
    key,
    warning: `ssh does not offer this key by default, and needs it to log in: ssh-add ${file?.replace(/\.pub$/, '')}`,
  }
}

function keysIn(texts: readonly string[]): string[] {
  return texts.flatMap(text => text.match(/^(?:ssh|ecdsa|sk)-\S+ [A-Za-z0-9+/=]+/gm) ?? [])
}
