import type { ConfigSpec, SecretSpec } from '../../../api/engine/swarm-json.ts'
import { validityFault } from '../../../api/swarm/http/certificate-status.ts'
import { encodingWarning } from '../../../base/text/decode-text.ts'
import { certificateDates } from '../../../platform/certificates/certificate-dates.ts'
import { print, printError, type CliContext } from '../../cli-context.ts'
import { command, type Command } from '../../command/command.ts'
import { pairs } from '../../command/flag-lists.ts'
import { text, toggle } from '../../command/flag.ts'
import { badUsage } from '../../command/parse.ts'
import { openFile } from '../../files.ts'
import { readPerson } from '../../stack/read-person.ts'
import { reportRotation } from './report-rotation.ts'

/** Larger than the managers' size limit, so that oversized data gets their error, which states the limit. */
const READ_BYTES_MAX = 2 * 1024 ** 2
const FLAGS = {
  label: pairs('Label: KEY=VALUE', { short: 'l', value: 'list' }),
  'template-driver': text('Template driver: golang expands the data as a Go template for each task'),
}

export const SECRET_CREATE = command({
  usage: '[OPTIONS] SECRET [FILE|-]',
  examples: [
    'shoal secret create db_password ./password.txt',
    'openssl rand -hex 32 | shoal secret create session_key -',
  ],
  words: [1, 2],
  flags: { ...FLAGS, driver: text('Secret driver: a plugin that provides the data for each task', { short: 'd' }) },
  run: async (context, { words: [name = '', file], flags }) => {
    const { driver } = flags
    if (driver !== undefined && file !== undefined) throw badUsage('use a file or --driver, not both')
    if (driver === undefined && file === undefined)
      throw badUsage('a file with the secret is required, or - for standard input')
    await create(context, 'secrets', {
      Name: name,
      Labels: flags.label,
      ...(file === undefined ? {} : { Data: await readData(context, file) }),
      ...(driver === undefined ? {} : { Driver: { Name: driver } }),
      ...templating(flags['template-driver']),
    })
  },
})

export const CONFIG_CREATE = command({
  usage: '[OPTIONS] CONFIG FILE|-',
  examples: ['shoal config create web_settings ./settings.json'],
  words: [2, 2],
  flags: FLAGS,
  run: async (context, { words: [name = '', file = ''], flags }) => {
    const Data = await readData(context, file)
    await create(context, 'configs', { Name: name, Labels: flags.label, Data, ...templating(flags['template-driver']) })
  },
})

async function create(context: CliContext, kind: 'secrets' | 'configs', spec: SecretSpec | ConfigSpec): Promise<void> {
  const { ID } = await context.api().post(`/${kind}/create`, spec)
  if (kind === 'secrets') warnOfCertificate(context, spec.Data ?? '')
  print(context, ID)
}

function warnOfCertificate(context: CliContext, data: string): void {
  const warning = certificateWarning(data, context.clock.nowMs())
  if (warning !== undefined) printError(context, warning)
}

function templating(driver: string | undefined): Pick<ConfigSpec, 'Templating'> {
  return driver === undefined ? {} : { Templating: { Name: driver } }
}

/** The file's bytes in base64, unchanged: binary data and line ends at the end are kept. */
async function readData(context: CliContext, file: string): Promise<string> {
  const chunks: Buffer[] = []
  let bytes = 0
  for await (const chunk of file === '-' ? context.stdin : await openFile(file)) {
    chunks.push(Buffer.from(chunk as Buffer))
    bytes += (chunk as Buffer).length
    if (bytes > READ_BYTES_MAX) break
  }
  if (bytes === 0) throw badUsage(`${file === '-' ? 'standard input' : file} is empty`)
  const data = Buffer.concat(chunks)
  const warning = encodingWarning(data)
  if (warning !== undefined) printError(context, `WARNING: ${warning}`)
  return data.toString('base64')
}

/** A warning if a secret holds a private key and a certificate that is not currently valid. @param data in base64 */
export function certificateWarning(data: string, nowMs: number): string | undefined {
  const pem = Buffer.from(data, 'base64').toString()
  const dates = pem.includes('PRIVATE KEY-----') ? certificateDates(pem) : undefined
  const fault = dates && validityFault(dates, nowMs)
  return fault && `Warning: the certificate in this secret ${fault}`
}

export const SECRET_UPDATE = updateCommand('secret')
export const CONFIG_UPDATE = updateCommand('config')

/** Defines the command that replaces the data of a secret or config. */
function updateCommand(kind: 'secret' | 'config'): Command {
  return command({
    usage: `[OPTIONS] ${kind.toUpperCase()} FILE|-`,
    examples: [`shoal ${kind} update --restart web_settings ./settings.json`],
    words: [2, 2],
    flags: {
      restart: toggle('Give its services the new data in rolling updates, and wait; jobs are not run again'),
      quiet: toggle('Do not show progress', { short: 'q' }),
    },
    run: async (context, { words: [name = '', file = ''], flags }) => {
      const Data = await readData(context, file)
      const api = context.api()
      const { ID, Version, Spec } = await api.get(`/${kind}s/${encodeURIComponent(name)}`)
      const answer = await api.json('POST', `/${kind}s/${ID}/update`, {
        query: {
          version: Version?.Index ?? 0,
          rotate: true,
          restart: flags.restart,
          person: await readPerson(context),
        },
        body: { ...Spec, Data },
      })
      if (kind === 'secret') warnOfCertificate(context, Data)
      print(context, name)
      await reportRotation(context, { kind, spec: Spec ?? {}, answer }, flags)
    },
  })
}
