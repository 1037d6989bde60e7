import { messageOf } from '../../../base/errors.ts'
import { decodeText } from '../../../base/text/decode-text.ts'
import { ask, askHidden } from '../../ask.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command } from '../../command/command.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { CredentialStore, HUB_ADDRESS, serverAddress, type Credentials } from '../../registry/credential-store.ts'

const PASSWORD_BYTES_MAX = 64 * 1024

export const LOGIN = command({
  usage: '[OPTIONS] [SERVER]',
  examples: ['shoal login registry.example.com', 'shoal login -u ci --password-stdin registry.example.com < token.txt'],
  words: [0, 1],
  flags: {
    password: text('Password or access token (visible to other users of this host)', { short: 'p' }),
    'password-stdin': toggle('Read the password or access token from standard input'),
    username: text('Username', { short: 'u' }),
  },
  run: async (context, { words: [server], flags }) => {
    const { username, password } = flags
    if (username === '') throw badUsage('--username is empty')
    if (password === '') throw badUsage('--password is empty')
    if (password !== undefined && flags['password-stdin'])
      throw badUsage('--password and --password-stdin are mutually exclusive')
    if (username === undefined && flags['password-stdin']) throw badUsage('--password-stdin needs --username too')
    if (password !== undefined)
      context.stderr.write('WARNING! Using --password via the CLI is insecure. Use --password-stdin.\n')
    const address = serverAddress(server)
    const given = flags['password-stdin'] ? await readSecret(context) : password
    if (username === undefined && given === undefined && (await tryStoredLogin(context, address))) return
    await login(context, {
      serveraddress: address,
      username: username ?? (await askName(context, address)),
      password: given ?? (await askPassword(context)),
    })
  },
})

/** Logs in with the stored credentials. @returns false if there are none, or the registry refuses them */
async function tryStoredLogin(context: CliContext, address: string): Promise<boolean> {
  const stored = await new CredentialStore(context.environment).get(address)
  if (stored?.username === undefined || (stored.password ?? '') === '') return false
  context.stderr.write(`Authenticating with existing credentials... [Username: ${stored.username}]\n`)
  try {
    await login(context, stored)
    return true
  } catch (error) {
    context.signal.throwIfAborted()
    printError(context, messageOf(error))
    return false
  }
}

async function login(context: CliContext, credentials: Credentials): Promise<void> {
  const { Status = 'Login Succeeded', IdentityToken = '' } = await context.api().post('/auth', credentials)
  const { password: _password, ...others } = credentials
  const store = new CredentialStore(context.environment)
  if (await store.set(IdentityToken === '' ? credentials : { ...others, identitytoken: IdentityToken }))
    context.stderr.write(`WARNING! Your credentials are stored unencrypted in '${store.path}'.\n`)
  print(context, Status)
}

async function askName(context: CliContext, address: string): Promise<string> {
  expectTerminal(context)
  if (address === HUB_ADDRESS) print(context, 'Log in with your Docker ID; an access token serves as the password.')
  const name = await ask(context, 'Username: ')
  if (name === '') throw badUsage('a username is required')
  return name
}

async function askPassword(context: CliContext): Promise<string> {
  expectTerminal(context)
  const password = await askHidden(context, 'Password: ')
  if (password === '') throw badUsage('a password is required')
  return password
}

function expectTerminal({ stdin }: CliContext): void {
  if (stdin.isTTY !== true)
    throw badUsage('cannot ask for a username and password without a terminal: use --username and --password-stdin')
}

async function readSecret({ stdin }: CliContext): Promise<string> {
  const chunks: Buffer[] = []
  for await (const chunk of stdin) chunks.push(Buffer.from(chunk as Buffer))
  // Editors and PowerShell add byte order marks and line ends.
  const secret = decodeText(Buffer.concat(chunks).subarray(0, PASSWORD_BYTES_MAX))
  if (typeof secret !== 'string') throw badUsage(`the password on standard input cannot be read: ${secret.message}`)
  if (secret.trim() === '') throw badUsage('standard input has no password')
  return secret.replace(/\n+$/, '')
}

export const LOGOUT = command({
  usage: '[SERVER]',
  examples: ['shoal logout registry.example.com'],
  words: [0, 1],
  flags: {},
  run: async (context, { words: [server] }) => {
    const address = serverAddress(server)
    const isRemoved = await new CredentialStore(context.environment).erase(address)
    print(context, isRemoved ? `Removing login credentials for ${address}` : `Not logged in to ${server ?? address}`)
  },
})
