/** Generates the project of a sequence's first build. */
import { baseImage } from './base-images.ts'
import { TAR_OUTPUT, type Entry } from './build.ts'
import type { Dice } from './dice.ts'
import { makeCopy } from './make-copy.ts'
import { makeArchive, makeIgnoreRule, makeOverlay, makeTree } from './make-files.ts'
import { makeArg, makeMetadata } from './make-metadata.ts'
import { makeRun } from './make-run.ts'
import { makeName, VALUES } from './make-words.ts'
import { NAMED_FOLDER, NAMED_IMAGE, scopeOf, type Project, type Stage } from './project.ts'
import type { Instruction, Scope } from './scope.ts'

/** Another spelling of the same instruction. */
function restyle({ dice, escape }: Scope, text: string): string {
  const gap = dice.pick([` ${escape}\n  `, ` ${escape}  \n# a comment\n\t`, `\t${escape}\n\n `])
  return dice.weighted([
    [20, () => text],
    [1, () => text.replace(/^\w+/, keyword => keyword.toLowerCase())],
    [1, () => `${dice.pick(['  ', '\n', '# a comment\n'])}${text}`],
    [1, () => text.replace(' ', gap)],
    [/[\n[]/.test(text) ? 0 : 1, () => text.replace(/ (?=\S+$)/, gap)],
  ])
}

export function makeInstruction(scope: Scope): Instruction {
  const { dice, hasShell } = scope
  const plain = (within: Scope): Instruction =>
    dice.weighted([
      [10, () => ({ text: makeMetadata(within) })],
      [7, () => makeCopy(within)],
      [hasShell ? 3 : 0, () => makeRun(within)],
    ])
  const made = dice.chance(0.04) ? { text: `ONBUILD ${plain(scope).text.replace(/^MAINTAINER/, 'CMD')}` } : plain(scope)
  return { ...made, text: restyle(scope, made.text) }
}

export function makeBuildArgument(dice: Dice, name: string): string {
  return `--build-arg=${name}=${dice.pick([...VALUES, '$B', '"q"'])}`
}

export function makeLabel(dice: Dice): string {
  return `--label=${dice.pick(['one', 'flag', 'a key'])}=${dice.pick([...VALUES, '$A'])}`
}

function makeBase(dice: Dice, { head, stages, flags }: Project): Pick<Stage, 'from' | 'hasShell'> {
  const image = (from: string) => () => ({ from, hasShell: true })
  const earlier = (): Pick<Stage, 'from' | 'hasShell'> => {
    const { name, hasShell } = dice.pick(stages)
    return { from: name, hasShell }
  }
  return dice.weighted([
    [5, image(baseImage('plain'))],
    [3, image(baseImage('configured'))],
    [1, image(baseImage('bare'))],
    [0.6, image(baseImage('triggers'))],
    [0.5, image(`--platform=$BUILDPLATFORM ${baseImage('plain')}`)],
    [head.some(line => line.startsWith('ARG BASE')) ? 8 : 0, image(dice.pick(['$BASE', '${BASE}']))],
    [flags.includes(NAMED_IMAGE) ? 4 : 0, image('pinned')],
    [1.5, () => ({ from: 'scratch', hasShell: false })],
    [stages.length > 0 ? 9 : 0, earlier],
  ])
}

function addStage(dice: Dice, project: Project): Project {
  const at = project.stages.length
  const empty: Stage = { name: `s${at}`, ...makeBase(dice, project), instructions: [] }
  const scope = scopeOf(dice, { ...project, stages: [...project.stages, empty] }, at)
  // A stage that no other one uses is not built.
  const previous = scope.sources.filter(({ name }) => name === `s${at - 1}` && name !== empty.from)
  const instructions = [
    ...dice.several(2, 7, () => makeInstruction(scope)),
    ...dice.maybe(previous.length * 0.8, () =>
      makeCopy({ ...scope, sources: Array(9).fill(previous[0]), context: [] }),
    ),
  ]
  return { ...project, stages: [...project.stages, { ...empty, instructions }] }
}

export function makeProject(dice: Dice): Project {
  const escape = dice.chance(0.04) ? '`' : '\\'
  const named = dice.chance(0.2) ? makeTree(dice, 'named', dice.between(3, 6)) : []
  const file = dice.maybe(0.2, () => `--file=${dice.pick(['build/app.Dockerfile', '../outside.Dockerfile'])}`)
  const files: Entry[] = [
    ...makeTree(dice, 'context', dice.between(6, 16)),
    ...dice.maybe(0.35, () => makeArchive(dice)),
    ...(dice.chance(0.12) ? makeOverlay(dice) : []),
    ...dice.maybe(file.length === 0 ? 0.05 : 0, (): Entry => ({
      path: 'context/Dockerfile',
      type: 'symlink',
      text: 'recipe',
    })),
    ...named,
  ]
  const rules = dice.chance(0.5) ? dice.several(1, 4, () => makeIgnoreRule(dice, files)) : []
  let project: Project = {
    escape,
    isNewer: dice.chance(0.04),
    head: [
      ...(escape === '`' ? ['# escape=`'] : []),
      ...dice.several(0, 2, () => makeArg({ dice, escape })),
      ...dice.maybe(0.15, () => `ARG BASE=${dice.pick([baseImage('plain'), `"${baseImage('configured')}"`])}`),
    ],
    stages: [],
    files,
    ignoreFile: { rules, isOwn: dice.chance(0.2), isLinked: dice.chance(0.2), revision: 0 },
    flags: [
      ...file,
      ...(named.length > 0 ? [NAMED_FOLDER] : []),
      ...dice.maybe(0.1, () => NAMED_IMAGE),
      ...dice.several(0, 2, () => makeBuildArgument(dice, makeName(dice))),
      ...dice.maybe(0.15, () => makeLabel(dice)),
      ...dice.maybe(0.1, () => TAR_OUTPUT),
    ],
  }
  for (let count = dice.pick([1, 1, 2, 2, 2, 3, 3]); count > 0; count--) project = addStage(dice, project)
  return project
}
