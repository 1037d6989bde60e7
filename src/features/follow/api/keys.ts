import { generateIdentity, identityToRecipient } from 'age-encryption'
import type { FollowKeys } from '../../../api/generated/follow.ts'
import { ShoalError } from '../../../base/errors.ts'
import type { Random } from '../../../base/random.ts'
import { isStartError, runProgram } from '../../../system/run-program.ts'
import type { GitServer } from '../model/git-source.ts'
import { programMissing, SYSTEM_MOUNTS } from '../node/git.ts'
import { runInSandbox } from '../node/sandbox.ts'
import { SECRET_PREFIX } from './webhook.ts'

const SECRET_BYTES = 32
const OUTPUT_BYTES_MAX = 32 * 1024
const KEYSCAN_TIMEOUT_SECONDS = 10
const KEYGEN_SCRIPT = 'ssh-keygen -q -t "$1" -N "" -C "$0" -f /tmp/key && cat /tmp/key.pub /tmp/key'
/** The SSH servers of Azure DevOps, which accepts only RSA keys. */
const RSA_HOSTS = ['ssh.dev.azure.com', 'vs-ssh.visualstudio.com']

/**
 * Generates a stack's age identity, webhook secret and SSH deploy key. ssh-keygen can only write to a file, so it runs
 * in a sandbox, whose files are in memory.
 * @throws ShoalError `git-missing`
 */
export async function generateKeys(
  stack: string,
  { scheme, host }: GitServer,
  { root, random, signal }: { readonly root: string; readonly random: Random; readonly signal: AbortSignal },
): Promise<FollowKeys> {
  const ageIdentity = await generateIdentity()
  const keys = {
    ageIdentity,
    ageRecipient: await identityToRecipient(ageIdentity),
    webhookSecret: `${SECRET_PREFIX}${Buffer.from(random.bytes(SECRET_BYTES)).toString('base64')}`,
  }
  if (scheme !== 'ssh') return { ...keys, deployKey: '', publicKey: '' }
  const { status, stdout, stderr } = await runInSandbox(
    ['sh', '-c', KEYGEN_SCRIPT, `shoal-${stack}`, RSA_HOSTS.includes(host) ? 'rsa' : 'ed25519'],
    { root, mounts: SYSTEM_MOUNTS, hasNetwork: false },
    { signal, stdoutBytesMax: OUTPUT_BYTES_MAX },
  )
  if (/ssh-keygen: (command )?not found/.test(stderr)) throw programMissing('ssh')
  if (status !== 0) throw new ShoalError('unavailable', 'git-failed', `cannot make a deploy key: ${stderr}`)
  const [publicKey = '', deployKey = ''] = stdout.split(/\n(.*)/s)
  return { ...keys, deployKey, publicKey }
}

/** Fetches an SSH server's current host keys, as known_hosts lines. @throws ShoalError `git-failed`, `git-missing` */
export async function scanHostKeys({ host, port }: GitServer, signal: AbortSignal): Promise<string> {
  const command = [
    'ssh-keyscan',
    '-T',
    String(KEYSCAN_TIMEOUT_SECONDS),
    '-p',
    String(port),
    '-t',
    'ed25519,ecdsa,rsa',
    '--',
    host,
  ]
  const { stdout } = await runProgram(command, { signal, stdoutBytesMax: OUTPUT_BYTES_MAX }).catch((error: unknown) => {
    throw isStartError(error) ? programMissing('ssh') : error
  })
  const lines = stdout.split('\n').filter(line => line !== '' && !line.startsWith('#'))
  if (lines.length > 0) return `${lines.sort().join('\n')}\n`
  const message = `no SSH server answers the manager at ${host}, port ${port}; correct that, or give --known-hosts`
  throw new ShoalError('failed-precondition', 'git-failed', message)
}
