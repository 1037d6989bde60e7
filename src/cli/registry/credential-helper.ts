import { messageOf, ShoalError } from '../../base/errors.ts'
import { runProgram } from '../../system/run-program.ts'
import type { ConfigFile, Credentials } from './credential-store.ts'

/** The credential helper for a registry; undefined if config.json has the credentials. */
export function helperOf(config: ConfigFile, address: string): string | undefined {
  return helperNamed(config.credHelpers?.[address] ?? config.credsStore)
}

export function helperNamed(name = ''): string | undefined {
  return name === '' ? undefined : `docker-credential-${name}`
}

/** The registries for which a helper has credentials. */
export async function addressesIn(helper: string): Promise<readonly string[]> {
  const { code, output } = await runHelper(helper, 'list', '')
  if (code === 0) return Object.keys(JSON.parse(output) as Readonly<Record<string, string>>)
  throw new ShoalError(
    'failed-precondition',
    'bad-cli-config',
    `${helper} does not list its credentials: ${output.trim()}`,
  )
}

export async function fromHelper(helper: string, address: string): Promise<Credentials | undefined> {
  const { code, output } = await runHelper(helper, 'get', address)
  if (code !== 0) return undefined
  const { Username = '', Secret = '' } = JSON.parse(output) as { readonly Username?: string; readonly Secret?: string }
  return Username === '<token>'
    ? { serveraddress: address, identitytoken: Secret }
    : { serveraddress: address, username: Username, password: Secret }
}

/** The protocol of credential helpers: a verb as argument, the rest on standard input. */
export async function runHelper(
  helper: string,
  verb: 'get' | 'list' | 'store' | 'erase',
  input: string,
): Promise<{ readonly code: number; readonly output: string }> {
  const { status, stdout } = await runProgram([helper, verb], { input, stdio: ['pipe', 'pipe', 'inherit'] }).catch(
    (cause: unknown) => {
      const message =
        `cannot run the credential helper ${helper}: ${messageOf(cause)}; ` +
        'install it, or take it out of config.json'
      throw new ShoalError('failed-precondition', 'bad-cli-config', message, { cause })
    },
  )
  if (status !== 0 && verb === 'store')
    throw new ShoalError(
      'failed-precondition',
      'bad-cli-config',
      `${helper} does not store the credentials: ${stdout.trim()}`,
    )
  return { code: status, output: stdout }
}
