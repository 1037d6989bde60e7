import {
  formatVariables,
  parseBackupSettings,
  parseVariables,
  S3_VARIABLES,
} from '../../../api/swarm/volume/backup-settings.ts'
import { askHidden } from '../../../cli/ask.ts'
import type { CliContext } from '../../../cli/cli-context.ts'
import { text, type FlagValues } from '../../../cli/command/flag.ts'
import { badUsage } from '../../../cli/command/parse.ts'
import { readSettingsFile } from '../../../cli/swarm/read-backup-settings.ts'
import type { RepositorySelectorJson } from '../model.ts'

export const REPOSITORY_FLAGS = {
  from: text('Node of the volume, if several nodes have one of that name'),
  'passphrase-file': text('File with the passphrase, or - for standard input (default $RESTIC_PASSWORD, or a prompt)'),
  repository: text('Repository: a folder on the node, sftp:USER@HOST:FOLDER or s3:https://HOST/BUCKET', { short: 'r' }),
  secret: text("Secret with the repository's settings (default: the label shoal.volume.backup)"),
  settings: text("File with the repository's settings, or - for standard input"),
}

/**
 * Builds the repository settings. Flags override the settings file, and environment variables supply missing values.
 * @param asksTwice confirm the passphrase, since a new repository would be created with a mistyped one
 */
export async function resolveRepositorySettings(
  context: CliContext,
  flags: FlagValues<typeof REPOSITORY_FLAGS>,
  asksTwice = false,
): Promise<RepositorySelectorJson> {
  const { from: From, secret, settings, repository, 'passphrase-file': passphraseFile } = flags
  if (settings === undefined && repository === undefined) {
    if (passphraseFile !== undefined) throw badUsage('--passphrase-file needs --repository or --settings')
    return { From, Secret: secret }
  }
  if (secret !== undefined) throw badUsage('--secret excludes --settings and --repository')
  if (settings === '-' && passphraseFile === '-') throw badUsage('only one file can come from standard input')
  const variables = { ...(settings === undefined ? {} : parseVariables(await readSettingsFile(context, settings))) }
  if (repository !== undefined) variables['RESTIC_REPOSITORY'] = repository
  if (passphraseFile !== undefined)
    variables['RESTIC_PASSWORD'] = (await readSettingsFile(context, passphraseFile)).trim()
  const needsKeys = variables['RESTIC_REPOSITORY']?.startsWith('s3:') === true && !('AWS_ACCESS_KEY_ID' in variables)
  for (const name of ['RESTIC_PASSWORD', ...(needsKeys ? S3_VARIABLES : [])]) {
    const value = context.environment[name] ?? ''
    if (value !== '') variables[name] ??= value
  }
  // Validate the other settings before prompting for the passphrase.
  parseBackupSettings(formatVariables({ RESTIC_PASSWORD: 'later', ...variables }))
  variables['RESTIC_PASSWORD'] ??= await askPassphrase(context, asksTwice)
  return { From, Settings: formatVariables(variables) }
}

async function askPassphrase(context: CliContext, asksTwice: boolean): Promise<string> {
  if (context.stdin.isTTY !== true)
    throw badUsage('a passphrase is required: use --passphrase-file, or set RESTIC_PASSWORD')
  const prompt = { ...context, stdout: context.stderr }
  const passphrase = await askHidden(prompt, 'Passphrase: ')
  if (asksTwice && (await askHidden(prompt, 'Passphrase again: ')) !== passphrase)
    throw badUsage('the passphrases differ')
  return passphrase
}
