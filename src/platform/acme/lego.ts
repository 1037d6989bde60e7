/** DNS-01 through a DNS provider's API. lego has no command that only sets a record, so it runs the whole order. */
import { createPrivateKey } from 'node:crypto'
import { existsSync } from 'node:fs'
import { lstat, mkdir, mkdtemp, readdir, readFile, rm, statfs, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { CertificateRefusal, type AcmeAccount, type DnsProvider } from '../../base/certificate-authority.ts'
import { installRemedy } from '../../base/host-remedies.ts'
import { isAtLeast } from '../../base/host-needs.ts'
import { hostFamily } from '../../system/host-family.ts'
import { proxyEnvironment, type Proxies } from '../../system/proxy-rules.ts'
import { isStartError, runProgram, STDERR_CHARACTERS_MAX } from '../../system/run-program.ts'
import { refusalOf } from './acme-problem.ts'

/** lego reads the account's key from a file, which must not reach a disk. */
const MEMORY_FOLDER = '/dev/shm'
const TMPFS_MAGIC = 0x01021994
/**
 * A placeholder for lego's `--email`. It only names the account's directory, because the account is already registered.
 */
const USER = 'shoal'
/** Shorter values are numbers or flags, and are not masked in error messages. */
const CREDENTIAL_LENGTH_MIN = 6
const HETZNER_REMEDY =
  'Hetzner has closed its old DNS API; put lego 4.27 or later into /usr/local/bin on every manager, ' +
  'and a token of the Hetzner Console into the secret as HETZNER_API_TOKEN'

export interface LegoOrder {
  readonly account: AcmeAccount
  readonly accountUrl: string
  readonly provider: DnsProvider
  readonly profile: string | undefined
  /** The certificate request in PEM: lego never sees the certificate's key. */
  readonly request: Buffer
  readonly roots: string
  readonly proxies?: Proxies
}

/**
 * @returns the chain in PEM
 * @throws CertificateRefusal
 */
export async function orderByLego(order: LegoOrder, signal: AbortSignal): Promise<string> {
  if ((await statfs(MEMORY_FOLDER).catch(() => undefined))?.type !== TMPFS_MAGIC)
    throw new CertificateRefusal(`lego needs a tmpfs at ${MEMORY_FOLDER} on every manager`, 'provider')
  await removeLeftovers()
  const folder = await mkdtemp(join(MEMORY_FOLDER, `shoal-lego-${process.pid}-`))
  try {
    const { provider } = order
    const options = { environment: environmentOf(folder, provider, order.proxies), signal }
    // Debian's lego 4.9 calls its version "dev", which counts as the oldest.
    const { stdout: version } = await runProgram(['lego', '--version'], options)
    if (provider.name === 'hetzner' && !(isAtLeast(version, '4.27') && provider.variables['HETZNER_API_TOKEN']))
      throw new CertificateRefusal(HETZNER_REMEDY, 'provider')
    const isLego5 = isAtLeast(version, '5')
    await writeFiles(folder, order, isLego5)
    const { status, stdout, stderr } = await runProgram(commandOf(folder, order, isLego5), options)
    if (status !== 0) throw refusalIn(lastJsonError(stdout) ?? stderr, order)
    const names = await readdir(join(folder, 'certificates'))
    const [chain = ''] = names.filter(name => name.endsWith('.crt')).sort((a, b) => a.length - b.length)
    return await readFile(join(folder, 'certificates', chain), 'utf8')
  } catch (error) {
    if (!isStartError(error)) throw error
    const remedy = installRemedy('lego', hostFamily())
    throw new CertificateRefusal(`lego is not installed; ${remedy} on every manager`, 'provider')
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}

/**
 * Removes the temporary lego directories of manager processes that were killed during an order. Skips those owned by
 * other users.
 */
async function removeLeftovers(): Promise<void> {
  for (const name of await readdir(MEMORY_FOLDER)) {
    const pid = /^shoal-lego-(\d+)-/.exec(name)?.[1]
    if (pid === undefined || existsSync(`/proc/${pid}`)) continue
    const path = join(MEMORY_FOLDER, name)
    const found = await lstat(path).catch(() => undefined)
    if (found !== undefined && found.uid === process.getuid?.()) await rm(path, { recursive: true, force: true })
  }
}

async function writeFiles(
  folder: string,
  { account, accountUrl, request, roots }: LegoOrder,
  isLego5: boolean,
): Promise<void> {
  const accountFolder = join(folder, 'accounts', new URL(account.directory).host.replaceAll(':', '_'), USER)
  const keys = isLego5 ? accountFolder : join(accountFolder, 'keys')
  await mkdir(keys, { recursive: true })
  await writeFile(join(keys, `${USER}.key`), createPrivateKey(account.keyPem).export({ type: 'sec1', format: 'pem' }))
  const registration = isLego5
    ? { status: 'valid', accountURL: accountUrl }
    : { body: { status: 'valid' }, uri: accountUrl }
  await writeFile(join(accountFolder, 'account.json'), JSON.stringify({ email: USER, registration }))
  await writeFile(join(folder, 'request.pem'), request)
  await writeFile(join(folder, 'roots.pem'), roots)
}

function commandOf(folder: string, { account, provider, profile }: LegoOrder, isLego5: boolean): readonly string[] {
  const flags = [
    ...[`--path=${folder}`, `--server=${account.directory}`, `--email=${USER}`, `--csr=${folder}/request.pem`],
    // Without --eab, lego refuses a CA that requires a binding. It needs the EAB key only to register.
    ...['--eab', `--dns=${provider.name}`, ...provider.resolvers.map(server => `--dns.resolvers=${server}`)],
  ]
  const run = ['run', ...(profile === undefined ? [] : [`--profile=${profile}`])]
  return isLego5 ? ['lego', ...run, ...flags] : ['lego', ...flags, ...run]
}

/** The last error in the log of lego 5, which goes to the standard output. */
function lastJsonError(log: string): string | undefined {
  const quoted = [...log.matchAll(/"error":("(?:[^"\\]|\\.)*")/g)].at(-1)?.[1]
  return quoted === undefined ? undefined : (JSON.parse(quoted) as string)
}

function environmentOf(
  folder: string,
  { variables }: DnsProvider,
  proxies?: Proxies,
): Readonly<Record<string, string | undefined>> {
  return {
    PATH: process.env['PATH'],
    ...proxyEnvironment(proxies),
    HOME: folder,
    SSL_CERT_FILE: join(folder, 'roots.pem'),
    // Otherwise lego would follow a wildcard CNAME of the domain, and set the record at its target.
    LEGO_DISABLE_CNAME_SUPPORT: 'true',
    LEGO_LOG_FORMAT: 'json',
    // Azure's other methods use the identity of the host, or run its programs.
    AZURE_AUTH_METHOD: 'env',
    ...variables,
  }
}

/** The reason is in the last entry of lego's log. Providers quote their requests, so credentials are taken out. */
export function refusalIn(
  log: string,
  { provider, profile }: Pick<LegoOrder, 'provider' | 'profile'>,
): CertificateRefusal {
  // A truncated log may begin with the tail of a credential, so drop its first word.
  let output = log.length < STDERR_CHARACTERS_MAX - 2 ? log : log.replace(/^\S*/, '')
  for (const [name, value] of Object.entries(provider.variables))
    if (value.length >= CREDENTIAL_LENGTH_MIN)
      for (const form of [value, encodeURIComponent(value), new URLSearchParams({ v: value }).toString().slice(2)])
        output = output.replaceAll(form, () => `$${name}`)
  output = (output.split(/^\d{4}\/\d\d\/\d\d [\d:]{8} /m).at(-1) ?? '').replaceAll(/\s+/g, ' ').trim()
  output = output.replace(/^Could not obtain certificates: (?:error: one or more domains had a problem: )?/, '')
  if (/unrecognized DNS provider/.test(output))
    return new CertificateRefusal(
      `the leader's lego is built without the provider ${provider.name}; install a lego that has it on every manager`,
      'provider',
    )
  if (profile !== undefined && /not defined: -profile/.test(output))
    return new CertificateRefusal("the leader's lego is too old for profiles", 'profile')
  const [, status, type, detail] =
    /acme: error: (\d+) ::.*? (urn:ietf:params:acme:error:\w+) :: (.*)/.exec(output) ?? []
  if (type !== undefined) {
    const refusal = refusalOf({ type, detail, status: Number(status) })
    return refusal.reason === undefined ? new CertificateRefusal(refusal.message, 'propagation') : refusal
  }
  if (/get directory at/.test(output)) return new CertificateRefusal(`lego: ${output}`, 'unreachable')
  const isDns = /time limit exceeded|could not (?:find|determine) (?:the )?(?:zone|start of auth)/i.test(output)
  return new CertificateRefusal(`lego: ${output}`, isDns ? 'propagation' : 'provider')
}
