/** Makes a failing project smaller, for as long as the same fact stays wrong. */
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse, stringify } from 'yaml'
import { compare, type Result, type Setting } from './compare.ts'
import { keyOf } from './judge.ts'
import { HOST_STEPS, loadProject, type Project, type Step } from './project.ts'

/** A pass tries its cuts side by side, and takes a few minutes. */
const PASSES_MAX = 3
const CUTS_MAX = 12

interface File {
  readonly [key: string]: unknown
  readonly services: Record<string, Record<string, unknown> | undefined>
  'x-life'?: { steps?: readonly (Step | undefined)[] }
}
/** Removes something from the file. Cuts can be combined in any order. */
type Cut = (file: File) => void

/**
 * @param scratch a folder for the smaller projects
 * @returns the result of the smallest project that still fails
 */
export async function shrink(failed: Result, setting: Setting, scratch: string): Promise<Result> {
  const [wrong] = failed.differences
  if (wrong === undefined) return failed
  const { project } = failed
  const steps = wrong.moment.steps
  const release = wrong.isUpgraded || wrong.against === 'the last release' ? setting.release : undefined
  let serial = 0
  const stillFailing = async (variants: readonly (readonly Cut[])[]): Promise<ReadonlyMap<readonly Cut[], Result>> => {
    const loaded = await Promise.all(
      variants.map(async cuts => cutProject(project, steps, cuts, join(scratch, `${project.name}s${++serial}`))),
    )
    const failing = new Map<readonly Cut[], Result>()
    const projects = loaded.filter(each => each !== undefined)
    for await (const result of compare(projects, { ...setting, release, hosts: [failed.hosts] })) {
      const renamed = keyOf(wrong).replaceAll(project.name, result.project.name)
      const cuts = variants[loaded.indexOf(result.project)]
      if (cuts && result.differences.some(each => keyOf(each) === renamed)) failing.set(cuts, result)
    }
    return failing
  }

  let best = { cuts: [] as readonly Cut[], result: failed }
  const untried = [...cutsOf(fileOf(project), steps, wrong.name)]
  let harmless: readonly Cut[] = []
  for (let pass = 0; pass <= PASSES_MAX && untried.length + harmless.length > 0; pass++) {
    // Each pass also tries together the cuts that did no harm alone.
    const together = [...best.cuts, ...harmless]
    const singles = pass === PASSES_MAX ? [] : untried.splice(0, CUTS_MAX - 1).map(cut => [...best.cuts, cut])
    const failing = await stillFailing([...(harmless.length > 0 ? [together] : []), ...singles])
    const [cuts, result] = [...failing].sort(([a], [b]) => b.length - a.length)[0] ?? [best.cuts, best.result]
    best = { cuts, result }
    harmless = singles.flatMap(each => (failing.has(each) ? each.filter(cut => !cuts.includes(cut)) : []))
  }
  return best.result
}

export function textOf({ root, folder, files }: Project): string {
  return readFileSync(join(root, folder, files[0] ?? ''), 'utf8')
}

function fileOf(project: Project): File {
  return structuredClone(parse(textOf(project), { merge: true }) as File)
}

/** The largest first: other services, earlier steps, and then keys, beginning with those of the service at fault. */
export function cutsOf({ services }: File, steps: readonly Step[], culprit: string): readonly Cut[] {
  const names = Object.keys(services).sort((a, b) => Number(b === culprit) - Number(a === culprit))
  const withoutService =
    (name: string): Cut =>
    file => {
      file.services[name] = undefined
      for (const service of Object.values(file.services)) Reflect.deleteProperty(service?.['depends_on'] ?? {}, name)
    }
  const withoutStep =
    (at: number): Cut =>
    file => {
      file['x-life'] = { ...file['x-life'], steps: file['x-life']?.steps?.with(at, undefined) }
    }
  const withoutKey =
    (name: string, key: string): Cut =>
    file =>
      Reflect.deleteProperty(file.services[name] ?? {}, key)
  return [
    ...names.filter(name => name !== culprit).map(withoutService),
    ...steps.slice(0, -1).flatMap((step, at) => (HOST_STEPS.some(each => each === step) ? [] : withoutStep(at))),
    ...names.flatMap(name =>
      Object.keys(services[name] ?? {})
        .filter(key => !['image', 'build'].includes(key))
        .map(key => withoutKey(name, key)),
    ),
  ]
}

/** @returns nothing if Compose refuses what is left */
async function cutProject(
  project: Project,
  steps: readonly Step[],
  cuts: readonly Cut[],
  folder: string,
): Promise<Project | undefined> {
  const file = fileOf(project)
  file['x-life'] = { ...file['x-life'], steps }
  for (const cut of cuts) cut(file)
  file['x-life'] = { ...file['x-life'], steps: file['x-life'].steps?.filter(step => step !== undefined) }
  const source = join(folder, 'source')
  cpSync(join(project.root, project.name), source, { recursive: true })
  const path = join(source, project.folder.slice(project.name.length), project.files[0] ?? '')
  writeFileSync(path, stringify(file, { aliasDuplicateObjects: false, version: '1.1' }))
  return loadProject(folder.replace(/.*\//, ''), source, join(folder, 'root')).catch(() => undefined)
}
