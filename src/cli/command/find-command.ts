import { closest } from '../../base/closest.ts'
import type { Entry } from './command.ts'
import { badUsage } from './parse.ts'

/** The command or command group that a command line names. */
export type Found =
  | { readonly kind: 'command'; readonly entry: Entry; readonly name: string; readonly rest: readonly string[] }
  /** A group without a command, such as `shoal container`, prints its help. */
  | { readonly kind: 'group'; readonly group: string }

/** Plugins of docker that people type under `alias docker=shoal`, and the way here. */
const PLUGINS: Readonly<Record<string, string>> = {
  buildx:
    "of buildx, shoal has only 'buildx build'; 'shoal builder prune' and 'shoal system df' manage the cache. " +
    "For the others, such as bake, use the docker CLI with its buildx plugin: it works with shoal's daemon",
  compose:
    "deploy a Compose file with 'shoal stack deploy --build -c compose.yaml NAME', " +
    "or use the docker CLI with its compose plugin: it works with shoal's daemon",
}

/** @throws ShoalError `bad-usage` with the most similar command */
export function findCommand(program: string, entries: readonly Entry[], words: readonly string[]): Found {
  const [group = '', second] = words
  for (const length of [2, 1]) {
    const name = words.slice(0, length).join(' ')
    const entry = entries.find(({ names }) => names.includes(name))
    if (entry !== undefined) return { kind: 'command', entry, name, rest: words.slice(name.split(' ').length) }
  }
  if (Object.hasOwn(PLUGINS, group)) {
    const said = second?.startsWith('-') === false ? `${group} ${second}` : group
    throw badUsage(`unknown command: ${program} ${said}; ${PLUGINS[group] ?? ''}`)
  }
  const isGroup = entries.some(({ names }) => names.some(name => name.startsWith(`${group} `)))
  if (group === '' || group.startsWith('-')) return { kind: 'group', group: '' }
  if (isGroup && (second === undefined || second.startsWith('-'))) return { kind: 'group', group }
  const said = isGroup ? `${group} ${second ?? ''}` : group
  const known = entries.flatMap(({ names }) => names.flatMap(name => (isGroup ? [name] : [name.split(' ')[0] ?? ''])))
  const near = closest(said, [...new Set(known)])
  throw badUsage(
    `unknown command: ${program} ${said}${near === undefined ? '' : `; did you mean '${program} ${near}'?`}`,
  )
}
