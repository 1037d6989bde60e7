/**
 * `npm run bench -- compose [OPTIONS] FOLDER…`: compares projects' lives under Compose and under Shoal. A folder is a
 * project, or has projects as its subfolders. docs/architecture/testing.md describes the options.
 */
import { existsSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { basename, join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { messageOf } from '../../src/base/errors.ts'
import { releasedBuild, RELEASES } from '../hosts/upgrade/released-build.ts'
import { compare, type Result } from '../support/comparison/compare.ts'
import { countFeatures } from '../support/comparison/count.ts'
import { COUNTS_FILE, generateProject } from '../support/comparison/generate.ts'
import { loadProject, WHOLE_LIFE, type Project } from '../support/comparison/project.ts'
import { reportOf, verdictOf, VERDICTS } from '../support/comparison/report.ts'
import { shrink, textOf } from '../support/comparison/shrink.ts'
import { unpackCurrentDocker } from '../support/current-docker.ts'

const USAGE = `Usage: npm run bench -- compose [--hosts 1,3] [--steps STEP,…] [--seeds 1-10] [--shrink] [--count]
                                [--commit COMMIT] [--release COMMIT|none] [FOLDER…]
Steps: ${WHOLE_LIFE.join(', ')}`
const say = (text: string): boolean => process.stdout.write(`${text}\n`)

function refuse(problem: unknown): never {
  process.stderr.write(`${messageOf(problem)}\n${USAGE}\n`)
  process.exit(2)
}

function readArguments() {
  const options = {
    hosts: { type: 'string', default: '1,3' },
    steps: { type: 'string' },
    seeds: { type: 'string' },
    commit: { type: 'string' },
    release: { type: 'string', default: RELEASES.at(-1) },
    shrink: { type: 'boolean', default: false },
    count: { type: 'boolean', default: false },
    lab: { type: 'string', default: 'shoalcompose' },
  } as const
  try {
    return parseArgs({ allowPositionals: true, options })
  } catch (error) {
    return refuse(process.argv.includes('--help') ? 'Compares Compose projects under Compose and Shoal.' : error)
  }
}

const { values, positionals } = readArguments()
const steps = values.steps
  ?.match(/[^,]+/g)
  ?.map(name => WHOLE_LIFE.find(each => each === name) ?? refuse(`there is no step ${name}`))
if (!/^[1-9](,[1-9])*$/.test(values.hosts)) refuse('--hosts takes numbers from 1 to 9')
if (!/^\d+(-\d+)?$/.test(values.seeds ?? '1')) refuse('--seeds takes a number or a range')
const folders = positionals.flatMap(foldersIn)

function foldersIn(given: string): readonly string[] {
  // npm runs its scripts in the repository's root.
  const folder = resolve(process.env['INIT_CWD'] ?? '.', given)
  if (!existsSync(folder)) refuse(`there is no folder ${folder}`)
  if (statSync(folder).isFile()) refuse(`${folder} is a file: name its folder`)
  const entries = readdirSync(folder, { withFileTypes: true })
  const isProject = existsSync(join(folder, 'FOLDER')) || entries.some(({ name }) => /compose\.ya?ml$/.test(name))
  return isProject ? [folder] : entries.filter(entry => entry.isDirectory()).map(({ name }) => join(folder, name))
}

function generated(scratch: string): readonly string[] {
  const [first = 1, last = first] = values.seeds?.split('-').map(Number) ?? [1, 0]
  return Array.from({ length: last - first + 1 }, (_, at) => {
    const folder = join(scratch, 'generated', `g${first + at}`)
    generateProject(first + at, folder)
    return folder
  })
}

async function load(scratch: string): Promise<readonly Project[]> {
  const projects: Project[] = []
  for (const folder of [...folders, ...generated(scratch)]) {
    const name = basename(folder)
      .toLowerCase()
      .replace(/[^a-z0-9]+/g, '-')
      .replace(/^-/, '')
    const project = await loadProject(name, folder, mkdtempSync(join(scratch, 'p'))).catch((error: unknown) => {
      say(messageOf(error).trim())
      process.exitCode = 2
    })
    if (project) projects.push({ ...project, steps: values.steps === undefined ? project.steps : (steps ?? []) })
  }
  if (projects.length === 0) throw new Error('name a folder with Compose projects, or --seeds 1-10')
  return projects
}

async function play(projects: readonly Project[], scratch: string): Promise<readonly Result[]> {
  const setting = {
    lab: values.lab,
    build: values.commit === undefined ? process.cwd() : await releasedBuild(values.commit),
    release: values.release === 'none' ? undefined : values.release,
    hosts: values.hosts.split(',').map(Number),
  }
  say(`Projects: ${projects.length}. A round of up to 15 takes minutes; NODE_DEBUG=lives shows its steps.`)
  const results: Result[] = []
  for await (const result of compare(projects, setting)) {
    results.push(result)
    say(reportOf(result))
  }
  for (const result of results.filter(({ differences }) => values.shrink && differences.length > 0)) {
    const small = await shrink(result, setting, scratch)
    say(`\nShrunk from ${result.project.name}:\n${reportOf(small)}\n${textOf(small.project)}`)
  }
  for (const hosts of setting.hosts) {
    const verdicts = results.filter(result => result.hosts === hosts).map(verdictOf)
    say(`\nOn ${hosts === 1 ? 'one host' : `${hosts} hosts`}:`)
    for (const verdict of VERDICTS)
      say(`${String(verdicts.filter(each => each === verdict).length).padStart(5)}  ${verdict}`)
  }
  return results
}

await unpackCurrentDocker()
const scratch = mkdtempSync(join(tmpdir(), 'shoal-projects-'))
try {
  const projects = await load(scratch)
  if (values.count) writeFileSync(COUNTS_FILE, countFeatures(projects))
  else if ((await play(projects, scratch)).some(({ differences }) => differences.length > 0)) process.exitCode = 1
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`)
  process.exitCode = 2
} finally {
  rmSync(scratch, { recursive: true, force: true })
}
