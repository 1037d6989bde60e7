/** What `shoal up` says and asks about the writable folders of a project. */
import { hostname } from 'node:os'
import { FOLDER, MISSING, type FileChange } from '../../api/engine/sent-files.ts'
import type { StackPlan } from '../../api/engine/stack-json.ts'
import { someNames } from '../../api/swarm/trouble/new-trouble.ts'
import { groupBy } from '../../base/group-by.ts'
import { printableLine } from '../../base/text/printable.ts'
import { print, printError, type CliContext } from '../cli-context.ts'
import type { Risk } from './check-plan.ts'
import type { HeldPath } from './ignored-files.ts'
import { hasFiles, isIgnored } from './local-folder.ts'
import { updateOf, type FolderState } from './send-folders.ts'

const FILES_SHOWN_MAX = 50

/**
 * Prints the plan for the folders, and why the changes of some are not sent.
 * @param options.listsAll also names the volumes of the folders about which there is nothing else to say
 */
export function printFolders(
  context: CliContext,
  folders: readonly FolderState[],
  plan: StackPlan,
  options: { readonly listsAll: boolean },
): void {
  for (const state of folders) {
    const lines = isNew(state, plan) ? newVolumeLines(state) : changeLines(state)
    if (lines.length > 0) print(context, lines.join('\n'))
    const warning = isNew(state, plan) ? undefined : whyNotSent(state)
    if (warning !== undefined) printError(context, `Warning: nothing of ${state.folder.path} is sent: ${warning}`)
    for (const line of isNew(state, plan) ? [] : heldLines(state)) printError(context, line)
  }
  const kept = folders.filter(state => !isNew(state, plan) && (options.listsAll || isUnsent(state)))
  if (kept.length === 0) return
  const list = kept.map(({ folder, name }) => `${folder.path} (volume ${name})`).join(', ')
  print(context, `The cluster keeps the data of ${list}. ${copyHint(kept.length === 1 ? kept[0] : undefined)}`)
}

/** The folders whose changes this deployment does not send. */
export function unsentFolders(folders: readonly FolderState[], plan: StackPlan): readonly string[] {
  return folders.filter(state => !isNew(state, plan) && isUnsent(state)).map(({ folder }) => folder.path)
}

function isUnsent(state: FolderState): boolean {
  return whyNotSent(state) !== undefined || heldLines(state).length > 0
}

export function folderRisks(folders: readonly FolderState[], plan: StackPlan): readonly Risk[] {
  return folders.flatMap((state): readonly Risk[] => {
    const texts = isNew(state, plan) ? [leftDataWarning(state), sourceCodeWarning(state)] : [foreignFilesWarning(state)]
    return texts.flatMap(text => (text === undefined ? [] : { kind: 'folder', text }))
  })
}

function leftDataWarning({ folder, bound }: FolderState): string | undefined {
  if (bound === undefined || (bound.node === hostname() && bound.path === folder.source)) return undefined
  return (
    `the stack has its data of ${folder.path} in ${bound.path} on node ${bound.node}, and would start on this ` +
    "computer's folder instead. To keep the data, run shoal up in that node's folder, or mount that absolute path"
  )
}

/** A build context often holds data folders too, but git tracks nothing in them. */
function sourceCodeWarning({ folder: { path, code }, local }: FolderState): string | undefined {
  const hasTrackedFiles = [...local.files.values()].some(({ Origin }) => Origin === undefined)
  if (code !== 'contains' && !(code === 'inside' && hasTrackedFiles)) return undefined
  return (
    `${path} is the project's source code. Its files, also those that git ignores, would be copied and would hide ` +
    "the image's. If the mount is for development, remove it, or leave its Compose file out with -f"
  )
}

function foreignFilesWarning(state: FolderState): string | undefined {
  const foreign = updateOf(state)?.foreign ?? []
  if (foreign.length === 0) return undefined
  const [{ path }, names] = [state.folder, namesOf(foreign)]
  return `${path} would replace or delete ${names}, which came neither from git nor from this folder`
}

function isNew({ name }: FolderState, { NewVolumes }: StackPlan): boolean {
  return NewVolumes?.some(({ Name }) => Name === name) === true
}

function newVolumeLines(state: FolderState): readonly string[] {
  const { folder, name, local } = state
  const files = [...local.files.values()].filter(({ Content }) => Content !== FOLDER).map(({ Path }) => `+ ${Path}`)
  const start = `+ volume ${name} takes the place of ${folder.path}, and`
  if (folder.isOfPreview) return [`${start} gets only the files that git tracks, and build output`, ...listed(files)]
  if (folder.content === 'none') return [`${start} starts empty`, `    ${copyHint(state)}`]
  return [`${start} is filled from it: nothing may write to it meanwhile`, ...listed(files)]
}

function changeLines(state: FolderState): readonly string[] {
  const lineOf = ({ Path, Before, After }: FileChange): string => {
    if (Path === '') return '~ its owner and mode'
    const sign = After === undefined ? '-' : Before.Content === MISSING ? '+' : '~'
    return `${sign} ${Path}${(After ?? Before).Content === FOLDER ? '/' : ''}`
  }
  const lines = updateOf(state)?.Changes.map(lineOf) ?? []
  const title = `~ volume ${state.name} gets the changes of ${state.folder.path}, which a rollback does not undo`
  return lines.length === 0 ? [] : [title, ...listed(lines)]
}

function whyNotSent({ folder, name, local, comparison, obstacle }: FolderState): string | undefined {
  if (comparison !== undefined && comparison.conflicts.length > 0) {
    const isForced = comparison.conflicts.some(path => isIgnored(local.files.get(path) ?? {}))
    return (
      `that would replace or delete ${namesOf(comparison.conflicts)}, which a container may have written in the ` +
      `volume ${name}. ${isForced ? 'Make' : 'If those files are local data, let git ignore them. Otherwise make'} ` +
      'them the same on both sides with shoal volume cp, and run the command again'
    )
  }
  const mayHaveFiles = local.problem !== undefined || local.ignored.size > 0 || hasFiles(local)
  if (comparison !== undefined || !mayHaveFiles) return undefined
  const remedy = `If it is not local data, send its changes from now on: shoal up --send ${folder.path}`
  return obstacle ?? `its volume has no record of what was sent. ${remedy}`
}

function heldLines({ folder, held = [] }: FolderState): readonly string[] {
  const shown = ({ path }: HeldPath): string =>
    path === '' || folder.content === 'file' ? folder.path : `${folder.path.replace(/\/$/, '')}/${path}`
  return [...groupBy(held, ({ reason }) => reason)].map(([reason, paths]) => {
    const [first, ...others] = paths
    const example = first !== undefined && others.length === 0 ? printableLine(shown(first)) : 'PATH'
    const remedy = first?.mayForce ? `. If it is not local data: shoal up --send ${example}` : ''
    return `Not sent: ${namesOf(paths.map(shown))}, since ${printableLine(reason)}${remedy}`
  })
}

function copyHint(state: FolderState | undefined): string {
  const [name, path] = [
    state?.name ?? 'VOLUME',
    state?.folder.content === 'file' ? '.' : (state?.folder.path ?? 'FOLDER'),
  ]
  return `Copy in: shoal volume cp FILE ${name}:/  Copy out: shoal volume cp ${name}:/ ${path}`
}

function listed(lines: readonly string[]): readonly string[] {
  const more = lines.length > FILES_SHOWN_MAX ? [`and ${lines.length - FILES_SHOWN_MAX} more`] : []
  return [...lines.slice(0, FILES_SHOWN_MAX), ...more].map(line => `    ${printableLine(line)}`)
}

function namesOf(paths: readonly string[]): string {
  return printableLine(someNames(paths))
}
