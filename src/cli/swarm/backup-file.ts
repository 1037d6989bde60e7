import type { StateSummary } from '../../api/swarm/state-summary.ts'
import type { CliContext } from '../cli-context.ts'
import { text } from '../command/flag.ts'
import { badUsage } from '../command/parse.ts'
import { openFile, readNamedFile } from '../files.ts'

/** Maximum number of listed names; the others are counted. */
const NAMES_MAX = 20

const PASSPHRASE_VARIABLE = 'SHOAL_BACKUP_PASSPHRASE'

export const PASSPHRASE_FLAGS = {
  'passphrase-file': text(`File with the passphrase, or - for standard input (default $${PASSPHRASE_VARIABLE})`),
}

/** Describes a backup after reading all of it, which verifies the whole file. */
export async function describeBackup(path: string, passphrase: string): Promise<string> {
  // Imported lazily, since only `swarm backup` and `swarm verify` need these modules.
  const [{ openBackup }, { readLabel }, { readState }] = await Promise.all([
    import('../../platform/backup/open-backup.ts'),
    import('../../platform/backup/sealed-stream.ts'),
    import('../../api/swarm/state-summary.ts'),
  ])
  const { summary } = await readState(openBackup(await openFile(path), passphrase))
  const label = await readLabel(await openFile(path))
  return (
    `Saved:    ${new Date(label.createdAtMs).toISOString()} by shoal ` +
    `${label.productVersion}\n${describeState(summary)}`
  )
}

export function describeState({ clusterId, index, counts, managers, services, isAutolocked }: StateSummary): string {
  const names =
    services.length <= NAMES_MAX
      ? services.join(', ')
      : `${services.slice(0, NAMES_MAX).join(', ')} and ${services.length - NAMES_MAX} more`
  return [
    `Cluster:  ${clusterId}${isAutolocked ? ', autolocked' : ''}, state of index ${index}`,
    `Nodes:    ${counts.node}, of these managers: ${managers.join(', ')}`,
    `Services: ${counts.service}${names === '' ? '' : ` (${names})`}, with ${counts.task} tasks`,
    `Others:   ${counts.secret} secrets, ${counts.config} configs, ${counts.network} networks`,
  ].join('\n')
}

export function passphraseHeader(passphrase: string): Readonly<Record<string, string>> {
  return { 'x-shoal-passphrase': Buffer.from(passphrase).toString('base64') }
}

export async function readPassphrase({ environment, stdin }: CliContext, file: string | undefined): Promise<string> {
  if (file === undefined) {
    const passphrase = environment[PASSPHRASE_VARIABLE] ?? ''
    if (passphrase === '')
      throw badUsage(`a passphrase is required: use --passphrase-file or set ${PASSPHRASE_VARIABLE}`)
    return passphrase
  }
  if (file !== '-') return withoutLineEnd(readNamedFile(file).toString())
  let text = ''
  for await (const chunk of stdin) text += String(chunk)
  return withoutLineEnd(text)
}

function withoutLineEnd(text: string): string {
  return text.replace(/\r?\n$/, '')
}
