/**
 * Implements `shoal swarm recover --show FOLDER…`: prints the end of each stopped manager's Raft log, the newest one,
 * and the next command to run. Changes nothing.
 */
import { readFileSync } from 'node:fs'
import { messageOf, ShoalError } from '../../base/errors.ts'
import type { Input } from '../../cli/command/command.ts'
import { text, texts } from '../../cli/command/flag.ts'
import { commandHelp } from '../../cli/command/help.ts'
import { parseInput } from '../../cli/command/parse.ts'
import { renderTable } from '../../cli/output/table.ts'
import { newestOf, readFolderLogEnd, type FolderLogEnd } from './folder-log-end.ts'

const EXIT_USAGE = 125
const ID_LENGTH = 12

/** Formats the output. @throws ShoalError `bad-usage` when the folders belong to different clusters */
function describe(folders: readonly FolderLogEnd[]): string {
  const rows = folders.map(({ folder, nodeId, address, end, error }) => [
    folder,
    nodeId.slice(0, ID_LENGTH),
    address,
    ...(end === undefined ? ['', '', ''] : [end.lastTerm, end.lastIndex, end.commit].map(String)),
    end === undefined ? firstSentence(error) : 'whole',
  ])
  const table = renderTable(['FOLDER', 'NODE', 'ADDRESS', 'LAST TERM', 'LAST INDEX', 'COMMIT', 'LOG'], rows)
  const readable = folders.filter(({ end }) => end !== undefined)
  const clusters = new Set(readable.map(({ clusterId }) => clusterId))
  const forks = new Set(readable.map(({ end }) => end?.forkId))
  const newest = newestOf(folders)
  if (newest === undefined)
    return (
      `${table}\n\nNone of these logs can be read. Restore the cluster from a backup:\n\n    shoal swarm restore ` +
      'FILE'
    )
  if (clusters.size > 1)
    return (
      `${table}\n\nThese folders are of ${clusters.size} clusters (${[...clusters].join(', ')}): compare those of ` +
      'one.'
    )
  if (forks.size > 1)
    return (
      `${table}\n\nThe cluster was started anew from one of these managers: their logs went different ways and can ` +
      'not be compared. The one that you forced then counts.'
    )
  const members = newest.end?.members ?? 0
  return [
    table,
    '',
    `Of the ${readable.length} that can be read, the log of ${newest.nodeId.slice(0, ID_LENGTH)}` +
      ` (${newest.address}) is the newest. The cluster had ${members} manager${members === 1 ? '' : 's'} when that ` +
      'log was last shortened.',
    'If more than half of the managers have whole logs, start their daemons: they elect a leader by themselves, ' +
      'and nothing is to be recovered.',
    'If not, and the others are lost for good, start the daemon of the newest, and on that host:',
    '',
    '    shoal swarm recover --yes',
    '',
    'What only the others had is lost then. If they come back, they rejoin as workers.',
  ].join('\n')
}

function firstSentence(text: string): string {
  return /^[\s\S]*?[^.](?=\. |$)/.exec(text)?.[0] ?? text
}

const ENTRY = {
  names: ['swarm recover'],
  summary: 'Show where the Raft logs in folders end, without a daemon',
} as const
const COMMAND = {
  usage: '--show FOLDER... [OPTIONS]',
  examples: ['shoal swarm recover --show /var/lib/shoal /mnt/copy'],
  flags: {
    show: texts('Data roots of stopped managers, or copies of them', { value: 'folder...' }),
    'unlock-key-file': text("File with the cluster's unlock key, for managers with autolock", { value: 'file' }),
  },
} as const

async function main(args: readonly string[]): Promise<void> {
  if (args.includes('--help') || args.includes('-h')) {
    process.stdout.write(`${commandHelp('shoal', ENTRY, COMMAND)}\n`)
    return
  }
  const { flags, words } = parseInput(COMMAND, args) as Input<typeof COMMAND.flags>
  const keyFile = flags['unlock-key-file']
  const unlockKey = keyFile ? readFileSync(keyFile, 'utf8').trim() : ''
  const folders = await Promise.all([...flags.show, ...words].map(folder => readFolderLogEnd(folder, unlockKey)))
  process.stdout.write(`${describe(folders)}\n`)
  if (newestOf(folders) === undefined) throw new ShoalError('not-found', 'bad-usage', 'no log could be read')
}

try {
  await main(process.argv.slice(4))
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`)
  process.exitCode = error instanceof ShoalError && error.kind === 'invalid-argument' ? EXIT_USAGE : 1
}
