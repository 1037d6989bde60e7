/** Generates a sequence: a project, and the edits between its builds. */
import { basename } from 'node:path'
import type { Build, Entry, Sequence } from './build.ts'
import { Dice } from './dice.ts'
import * as make from './make-files.ts'
import { makeBuildArgument, makeInstruction, makeLabel, makeProject } from './make-project.ts'
import { VARIABLES } from './make-words.ts'
import { buildOf, scopeOf, visibleFiles, type Project } from './project.ts'

/** `revision` is the number of the build that it is made for. Undefined: there is nothing to edit in this way. */
type Edit = (dice: Dice, project: Project, revision: number) => Project | undefined

function mentions(project: Project, word: string): boolean {
  return project.stages.some(({ instructions }) => instructions.some(({ text }) => text.includes(word)))
}

/** Changes one of the entries that `fits`, preferably one that the Dockerfile names. */
function editEntry(
  fits: (entry: Entry) => boolean,
  change: (dice: Dice, entry: Entry, all: readonly Entry[]) => Partial<Entry>,
): Edit {
  return (dice, project, revision) => {
    const all = project.files.filter(entry => fits(entry) && entry.path !== 'context/Dockerfile')
    const named = all.filter(({ path }) => mentions(project, path.split('/')[1] ?? ''))
    if (all.length === 0) return undefined
    const old = dice.pick(named.length > 0 && dice.chance(0.7) ? named : all)
    const changed = { ...old, ...change(dice, old, project.files), revision }
    return { ...project, files: project.files.map(entry => (entry === old ? changed : entry)) }
  }
}

/** Replaces an entry that neither the Dockerfile nor another entry needs. */
function replaceEntry(replace: (dice: Dice, entry: Entry, all: readonly Entry[]) => readonly Entry[]): Edit {
  return (dice, project, revision) => {
    const { files } = project
    const isNeeded = ({ path }: Entry): boolean =>
      path === 'context/Dockerfile' ||
      mentions(project, basename(path)) ||
      files.some(other => other.path.startsWith(`${path}/`) || other.text?.endsWith(basename(path)) === true)
    const free = files.filter(entry => !isNeeded(entry))
    if (free.length === 0) return undefined
    const old = dice.pick(free)
    const others = files.filter(entry => entry !== old)
    return { ...project, files: [...others, ...replace(dice, old, others).map(entry => ({ ...entry, revision }))] }
  }
}

const editIgnoreFile: Edit = (dice, project, revision) => {
  const old = project.ignoreFile.rules
  const rules = old.length > 0 && dice.chance(0.4) ? old.slice(1) : [...old, make.makeIgnoreRule(dice, project.files)]
  const edited = { ...project, ignoreFile: { ...project.ignoreFile, rules, revision } }
  const left = new Set(visibleFiles(edited).map(({ path }) => path))
  const isBroken = visibleFiles(project).some(({ path }) => !left.has(path) && mentions(project, basename(path)))
  return isBroken && dice.chance(0.9) ? undefined : edited
}

const editInstruction: Edit = (dice, project) => {
  const at = dice.between(0, project.stages.length - 1)
  const stages = project.stages.map((stage, index) => {
    if (index !== at) return stage
    const instructions = [...stage.instructions]
    const place = dice.between(0, instructions.length)
    const isKept = instructions[place]?.makes !== undefined && at < project.stages.length - 1
    const added = dice.maybe(0.8, () => makeInstruction(scopeOf(dice, project, at)))
    instructions.splice(place, isKept || (added.length > 0 && dice.chance(0.5)) ? 0 : 1, ...added)
    return { ...stage, instructions }
  })
  return { ...project, stages }
}

/** Replaces the flags that begin with `start`. */
function editFlag(start: string, makeFlags: (dice: Dice, project: Project) => readonly string[]): Edit {
  return (dice, project) => ({
    ...project,
    flags: [...project.flags.filter(flag => !flag.startsWith(start)), ...makeFlags(dice, project)],
  })
}

/** Never a proxy: BuildKit leaves those out of the cache's keys, so a cached step would rightly show the old value. */
const editArgument: Edit = (dice, project, revision) => {
  const name = dice.pick(VARIABLES)
  return editFlag(`--build-arg=${name}=`, () => dice.maybe(0.8, () => makeBuildArgument(dice, name)))(
    dice,
    project,
    revision,
  )
}

const isFile = ({ type }: Entry): boolean => type === 'file'
const rootOf = ({ path }: Entry): string => path.split('/')[0] ?? ''

const EDITS: readonly (readonly [weight: number, name: string, edit: Edit])[] = [
  [
    4,
    'content',
    editEntry(isFile, (dice, { members }) =>
      members ? { members: make.makeMembers(dice) } : { text: make.makeText(dice) },
    ),
  ],
  [2, 'mode', editEntry(isFile, dice => ({ mode: dice.pick(make.FILE_MODES) }))],
  [
    1,
    'mode of a folder',
    editEntry(
      ({ type }) => type === 'directory',
      dice => ({ mode: dice.pick(make.FOLDER_MODES) }),
    ),
  ],
  [
    2,
    'attribute',
    editEntry(isFile, (dice, { attributes }) => ({
      attributes: attributes && dice.chance(0.5) ? {} : make.makeAttributes(dice),
    })),
  ],
  [0.5, 'time', editEntry(isFile, () => ({}))],
  [
    1.5,
    'link target',
    editEntry(
      ({ type }) => type === 'symlink',
      (dice, link, all) => ({ text: make.makeTarget(dice, rootOf(link), link.path, all) }),
    ),
  ],
  [2, 'rename', replaceEntry((dice, entry, all) => [{ ...entry, path: make.makePath(dice, rootOf(entry), all) }])],
  [1, 'removal', replaceEntry(() => [])],
  [1, 'type', replaceEntry((dice, entry, all) => [{ ...make.makeEntry(dice, rootOf(entry), all), path: entry.path }])],
  [
    1.5,
    'new file',
    (dice, project, revision) => ({
      ...project,
      files: [...project.files, { ...make.makeEntry(dice, 'context', project.files), revision }],
    }),
  ],
  [2.5, 'ignore file', editIgnoreFile],
  [6, 'instruction', editInstruction],
  [3, 'argument', editArgument],
  [0.5, 'label', editFlag('--label', dice => [makeLabel(dice)])],
  [
    1.5,
    'target',
    editFlag('--target', (dice, { stages }) => dice.maybe(0.7, () => `--target=${dice.pick(stages).name}`)),
  ],
  [2, 'no-cache-filter', editFlag('--no-cache', (dice, { stages }) => [`--no-cache-filter=${dice.pick(stages).name}`])],
  [0.5, 'no-cache', editFlag('--no-cache', () => ['--no-cache'])],
]

export function makeSequence(seed: number): Sequence {
  const dice = new Dice(seed)
  const projects = [makeProject(dice)]
  const builds: Build[] = projects.map(project => buildOf(project, 'none'))
  const count = dice.between(4, 7)
  while (builds.length < count) {
    // Going back to an earlier state meets the records that the builds since have left or replaced.
    const isUndone = builds.length > 1 && dice.chance(0.15)
    const start = (isUndone ? dice.pick(projects.slice(0, -1)) : projects.at(-1)) as Project
    let project: Project = { ...start, flags: start.flags.filter(flag => !flag.startsWith('--no-cache')) }
    const names = isUndone ? ['undo'] : []
    for (const wanted = dice.between(1, 2); names.length < wanted;) {
      const [, name, edit] = dice.weighted(EDITS.map(row => [row[0], () => row] as const))
      const edited = edit(dice, project, builds.length)
      if (edited !== undefined) names.push(name)
      project = edited ?? project
    }
    projects.push(project)
    builds.push(buildOf(project, names.join(', ')))
  }
  return builds
}
