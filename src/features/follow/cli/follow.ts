import { poll } from '../../../base/async/poll.ts'
import { ShoalError } from '../../../base/errors.ts'
import { decodeText } from '../../../base/text/decode-text.ts'
import { askHidden, confirm } from '../../../cli/ask.ts'
import { print, printError, type CliContext } from '../../../cli/cli-context.ts'
import { command } from '../../../cli/command/command.ts'
import { duration, text, texts, toggle, type FlagValues } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { readNamedFile } from '../../../cli/files.ts'
import { fact, factSection } from '../../../cli/output/facts.ts'
import { CredentialStore, serverAddress } from '../../../cli/registry/credential-store.ts'
import { stackPath } from '../../../cli/stack/stack-services.ts'
import { readStdin } from '../../../cli/stack/load-for-command.ts'
import { parseGitSource } from '../model/git-source.ts'
import type { FollowJson, FollowRequest, FollowResponse } from '../model/json.ts'
import { callFollowApi } from './follow-api.ts'

const FIRST_POLL_WAIT = { intervalMs: 200, timeoutMs: 10_000 }

const FLAGS = {
  'allow-incomplete': toggle('Also deploy commits with submodules or Git LFS files, which are not fetched'),
  'ca-cert': text('CA certificate for the HTTPS server of the repository', { value: 'file' }),
  'env-file': texts('Read variables from this file of the repository', { value: 'path' }),
  file: texts('Compose file or Dockerfile in the repository (default: compose.yaml)', { short: 'f', value: 'path' }),
  format: text('Output format: text or json'),
  host: texts('Serve a service under this host name', { value: '[service=]name[:port]' }),
  interval: duration('Polling interval (default 1m)'),
  'known-hosts': text('Pin the SSH host keys in this file instead of scanning the server', { value: 'file' }),
  'new-host-key': toggle('Scan the server again and replace the pinned SSH host keys'),
  'no-backup': toggle('Do not back the stack up before a migration, or a new image of a database'),
  'password-stdin': toggle('Read the password or token for HTTPS from standard input'),
  'plan-only': toggle('Build and plan each commit, and deploy only by shoal stack sync'),
  profile: texts('Also deploy the services of this profile', { value: 'name' }),
  prune: toggle('Remove services that the file no longer has'),
  'registry-auth': texts('Give the stack your credentials for this registry', { value: 'registry' }),
  trusted: toggle("Deploy with an admin's rights: whoever can push is root on all nodes"),
  username: text('User name for HTTPS', { short: 'u' }),
  yes: toggle('Also deploy commits that detach a service from its data, or take a port from a program', { short: 'y' }),
}

export const STACK_FOLLOW = command({
  usage: '[OPTIONS] STACK URL[#BRANCH[:FOLDER]]',
  note: "Unrelated to 'shoal volume follow', which keeps tasks on the node that has their data.",
  examples: [
    'shoal stack follow shop git@example.com:acme/shop.git',
    "shoal stack follow --plan-only shop 'git@example.com:acme/ops.git#main:shop'",
  ],
  words: [2, 2],
  flags: FLAGS,
  run: async (context, { words: [stack = '', repository = ''], flags }) => {
    if (![undefined, 'text', 'json'].includes(flags.format)) throw badUsage('--format is text or json')
    // Validate locally, so that a URL with a password is never sent.
    parseGitSource(repository)
    const request = { Repository: repository, ...optionsFromFlags(flags), ...(await readCredentials(context, flags)) }
    const answer = await callFollowApi(context, 'PUT', stackPath(stack, 'follow'), request)
    print(context, flags.format === 'json' ? JSON.stringify(answer) : formatSetupInstructions(answer))
    if (flags.format !== 'json') await warnIfUnreachable(context, answer)
  },
})

/** Waits for the leader's first poll. Its failure is only a warning: the key or the branch may be added later. */
async function warnIfUnreachable(context: CliContext, { Stack, Checks }: FollowResponse): Promise<void> {
  const checked = async (): Promise<FollowJson | undefined> => {
    const follow = await callFollowApi(context, 'GET', stackPath(Stack, 'follow'))
    return follow.State !== 'pending' || follow.Checks > Checks ? follow : undefined
  }
  const follow = await poll(checked, { ...FIRST_POLL_WAIT, clock: context.clock, signal: context.signal })
  if (follow?.State === 'unreachable') printError(context, `Warning: ${follow.Reason} ${follow.Remedy}`)
}

export const STACK_UNFOLLOW = command({
  usage: '[OPTIONS] STACK',
  examples: ['shoal stack unfollow shop'],
  words: [1, 1],
  flags: { force: toggle('Do not ask for confirmation', { short: 'f' }) },
  run: async (context, { words: [stack = ''], flags }) => {
    const { Repository, AgeRecipient } = await callFollowApi(context, 'GET', stackPath(stack, 'follow'))
    const loss = `The keys of ${stack} are deleted for good. Files encrypted only for ${AgeRecipient} are lost.`
    printError(context, loss)
    if (!flags.force && !(await confirm(context, 'Go on?')))
      throw new ShoalError(
        'failed-precondition',
        'not-confirmed',
        'nothing was changed; if this is intended, add --force',
      )
    await callFollowApi(context, 'DELETE', stackPath(stack, 'follow'))
    print(context, `The stack ${stack} no longer follows ${Repository}. Its services stay as they are`)
  },
})

function optionsFromFlags(flags: FlagValues<typeof FLAGS>): Partial<FollowRequest> {
  const paths = (given: readonly string[]): readonly string[] => given.map(path => path.replaceAll('\\', '/'))
  return {
    Files: paths(flags.file),
    EnvFiles: paths(flags['env-file']),
    Profiles: flags.profile,
    Hosts: flags.host,
    Prune: flags.prune,
    Yes: flags.yes,
    Trusted: flags.trusted,
    PlanOnly: flags['plan-only'],
    AllowIncomplete: flags['allow-incomplete'],
    ...(flags['no-backup'] && { NoBackup: true }),
    NewHostKey: flags['new-host-key'],
    ...(flags.interval !== undefined && { IntervalSeconds: Math.floor(flags.interval / 1e9) }),
  }
}

async function readCredentials(context: CliContext, flags: FlagValues<typeof FLAGS>): Promise<Partial<FollowRequest>> {
  const { username, 'ca-cert': authority, 'known-hosts': hosts, 'registry-auth': registries } = flags
  if (username !== undefined && !flags['password-stdin']) throw badUsage('--username needs --password-stdin')
  return {
    ...(username !== undefined && { Username: username.trim() }),
    ...(flags['password-stdin'] && { Password: await readPassword(context) }),
    ...(authority !== undefined && { CACertificates: decodeTextFile(readNamedFile(authority), authority) }),
    ...(hosts !== undefined && { KnownHosts: decodeTextFile(readNamedFile(hosts), hosts) }),
    ...(registries.length > 0 && { RegistryAuth: await registryAuthOf(context, registries) }),
  }
}

async function readPassword(context: CliContext): Promise<string> {
  if (context.stdin.isTTY === true) return askHidden({ ...context, stdout: context.stderr }, 'Password or token: ')
  return decodeTextFile(await readStdin(context), 'standard input').trim()
}

function decodeTextFile(bytes: Uint8Array, name: string): string {
  const decoded = decodeText(bytes)
  if (typeof decoded !== 'string') throw badUsage(`${name}: ${decoded.message}`)
  if (decoded.trim() === '') throw badUsage(`${name} is empty`)
  return decoded
}

async function registryAuthOf(context: CliContext, registries: readonly string[]): Promise<string> {
  const store = new CredentialStore(context.environment, warning => printError(context, warning))
  const auths: Record<string, unknown> = {}
  for (const registry of registries) {
    const credentials = await store.get(serverAddress(registry))
    if (credentials === undefined) throw badUsage(`you have no credentials for ${registry}: shoal login ${registry}`)
    auths[credentials.serveraddress] = credentials
  }
  return JSON.stringify({ auths })
}

function formatSetupInstructions(answer: FollowResponse): string {
  const { Stack, Repository, DeployKey, HostKeys, WebhookURL, WebhookSecret, AgeRecipient, PlanOnly, Trusted } = answer
  const address = WebhookURL.startsWith('/') ? `https://DASHBOARD${WebhookURL}` : WebhookURL
  return [
    `The stack ${Stack} follows ${Repository}${PlanOnly ? ', and only plans its commits' : ''}`,
    ...(Trusted ? ['Whoever can push there is root on all nodes'] : []),
    ...factSection('Add this deploy key to the repository, without write access', DeployKey === '' ? [] : [DeployKey]),
    ...factSection('Compare the pinned host keys with those that the server publishes', HostKeys),
    ...factSection('To deploy at once after a push, add a webhook with the content type application/json', [
      ...fact('URL', address),
      ...fact('Secret', WebhookSecret),
      ...(address === WebhookURL ? [] : ['The dashboard has no name yet: shoal swarm update --dashboard HOST']),
    ]),
    ...factSection('Encrypt secrets with sops for this age recipient', [AgeRecipient]),
    PlanOnly ? `To see the plan: shoal stack status ${Stack}` : `To see it deployed: shoal stack sync --wait ${Stack}`,
  ].join('\n')
}
