/** A project is what the generator edits between builds: stages, files and flags, with what it knows of them. */
import ignore from '@balena/dockerignore'
import { BASE_PATHS, baseImage } from './base-images.ts'
import type { Build, Entry } from './build.ts'
import type { Dice } from './dice.ts'
import type { Instruction, Scope, Source } from './scope.ts'
import { dockerfilePath } from './write-build.ts'

export interface Stage {
  readonly name: string
  readonly from: string
  readonly hasShell: boolean
  readonly instructions: readonly Instruction[]
}

export interface Project {
  readonly escape: string
  readonly isNewer: boolean
  /** Directives and arguments before the first stage. */
  readonly head: readonly string[]
  readonly stages: readonly Stage[]
  readonly files: readonly Entry[]
  readonly ignoreFile: {
    readonly rules: readonly string[]
    /** Whether it is named after the Dockerfile. */
    readonly isOwn: boolean
    readonly isLinked: boolean
    readonly revision: number
  }
  readonly flags: readonly string[]
}

export const NAMED_FOLDER = '--build-context=named=../named'
export const NAMED_IMAGE = `--build-context=pinned=docker-image://${baseImage('plain')}`

function below(root: string, files: readonly Entry[]): Entry[] {
  return files.flatMap(entry =>
    entry.path.startsWith(`${root}/`) ? [{ ...entry, path: entry.path.slice(root.length + 1) }] : [],
  )
}

/** What is probably left of the context. A wrong guess costs a failed build, and hides no difference. */
export function visibleFiles({ files, ignoreFile }: Project): Entry[] {
  const rules = ignore.default({ ignorecase: false }).add([...ignoreFile.rules])
  return below('context', files).filter(({ path }) => !rules.ignores(path))
}

function sourcesOf({ name, hasShell, instructions }: Stage, at: number): Source[] {
  const made = instructions.flatMap(({ makes }) => makes ?? [])
  const paths = hasShell
    ? [...made, ...made, ...made, '/out', '/out', '/out/', '/srv', '/opt', '/lib/arch']
    : [...made, '/']
  return [name, name, name.toUpperCase(), String(at)].map(each => ({ name: each, paths }))
}

/** For an instruction of the stage at `at`. */
export function scopeOf(dice: Dice, project: Project, at: number): Scope {
  const { escape, isNewer, stages, files, flags } = project
  const images = [baseImage('plain'), ...(flags.includes(NAMED_IMAGE) ? ['pinned'] : [])]
  return {
    dice,
    escape,
    isNewer,
    hasShell: stages[at]?.hasShell ?? false,
    context: visibleFiles(project),
    named: below('named', files),
    sources: [...stages.slice(0, at).flatMap(sourcesOf), ...images.map(name => ({ name, paths: BASE_PATHS }))],
  }
}

function ignoreFiles(project: Project): Entry[] {
  const { rules, isOwn, isLinked, revision } = project.ignoreFile
  if (rules.length === 0) return []
  const path = `context/${isOwn ? dockerfilePath(project) : ''}.dockerignore`
  const file: Entry = { path, type: 'file', text: `${rules.join('\n')}\n`, revision }
  if (!isLinked) return [file]
  return [
    { ...file, path: path.replace(/[^/]*$/, '.gitignore') },
    { path, type: 'symlink', text: '.gitignore' },
  ]
}

export function buildOf(project: Project, edit: string): Build {
  const { head, stages, files, flags } = project
  const lines = stages.flatMap(({ from, name, instructions }) => [
    `FROM ${from} AS ${name}`,
    ...instructions.map(({ text }) => text),
  ])
  return { edit, dockerfile: [...head, ...lines], files: [...files, ...ignoreFiles(project)], flags }
}
