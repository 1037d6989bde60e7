/**
 * Dockerfiles as popular projects write them (dockerfiles/), built by today's buildx on Shoal and on a real dockerd:
 * both images have the same files, owners, permissions, configuration and history.
 */
import assert from 'node:assert/strict'
import { spawn, type ChildProcess } from 'node:child_process'
import { once } from 'node:events'
import { cpSync, mkdirSync, readdirSync, readFileSync, utimesSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { ImageInspect } from '../../../../src/api/engine/engine-json.ts'
import { CURRENT_DOCKER } from '../../../support/current-docker.ts'
import { run } from '../../../support/lab.ts'
import { Peer } from '../../../support/peer.ts'
import { listConfig, listFiles, listHistory, mountTargets } from './dockerfiles/describe-image.ts'
import { BASE_NAMES, DOCKERFILES, writeBaseImage, writeProject } from './dockerfiles/project.ts'

const ENGINES = ['dockerd', 'shoal'] as const
type Engine = (typeof ENGINES)[number]
/** Where ADD finds a file, on the host of both engines. */
const SERVER = '127.0.0.1:8123'
const HISTORY = '{{.CreatedBy}}|{{.Comment}}'
/** Known differences: for a Dockerfile, lines of dockerd's image and what Shoal's has instead. */
const DIFFERENCES: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  // The history shows a document of `<<-` without its indentation.
  'script-documents': {
    ' echo one > /one': 'echo one > /one',
    ' echo "$HOME" > /home-of': 'echo "$HOME" > /home-of',
  },
}

let peer: Peer
let server: ChildProcess

before(async () => {
  peer = await Peer.up('shoaldockerfiles')
  await peer.lab('start', '1')
  const base = join(peer.folder, 'base.tar')
  writeBaseImage(base)
  for (const engine of ENGINES) {
    await must(engine, 'docker', 'import', '-c', 'CMD ["sh"]', base, 'base')
    for (const name of BASE_NAMES) await must(engine, 'docker', 'tag', 'base', name)
    writeProject(join(peer.folder, engine))
  }
  const files = join(peer.folder, 'www')
  mkdirSync(files)
  writeFileSync(join(files, 'tool.bin'), 'a tool\n')
  utimesSync(join(files, 'tool.bin'), 1e9, 1e9)
  for (const [name, text] of Object.entries({ npmrc: 'registry=x\n', token: 'value' }))
    writeFileSync(join(peer.folder, name), text)
  server = spawn('bash', [peer.script, 'exec', '1', 'busybox', 'httpd', '-f', '-p', SERVER, '-h', files], {
    env: { ...process.env, LAB: peer.name },
    stdio: 'ignore',
    detached: true,
  })
})
after(async () => {
  if (server.pid !== undefined) process.kill(-server.pid)
  await once(server, 'exit')
  await peer[Symbol.asyncDispose]()
})

function environment(engine: Engine): Readonly<Record<string, string>> {
  const socket = engine === 'dockerd' ? peer.socket(1) : join(peer.folder, 'h1', 'shoal.sock')
  return { DOCKER_HOST: `unix://${socket}`, DOCKER_CONFIG: join(peer.folder, 'config'), BUILDKIT_PROGRESS: 'plain' }
}

async function must(engine: Engine, ...argv: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(argv[0] ?? '', argv.slice(1), { env: environment(engine) })
  assert.equal(status, 0, `${engine}: ${argv.join(' ')}: ${stderr}`)
  return stdout.trim()
}

/** Builds a Dockerfile. @returns the image in lines */
async function build(engine: Engine, name: string): Promise<readonly string[]> {
  const written = readFileSync(join(DOCKERFILES, `${name}.Dockerfile`), 'utf8')
  // dockerd would pull the frontend that this line names.
  const text = engine === 'dockerd' ? written.replace(/^# syntax=.*\n/, '') : written
  const context = join(peer.folder, `${engine}-${name}`)
  cpSync(join(peer.folder, engine), context, { recursive: true, preserveTimestamps: true, verbatimSymlinks: true })
  writeFileSync(join(context, 'image.Dockerfile'), text)
  const secrets = ['npmrc', 'token'].flatMap(id => ['--secret', `id=${id},src=${join(peer.folder, id)}`])
  const options = ['--network=none', '--build-arg', `SERVER=http://${SERVER}`, '-f', join(context, 'image.Dockerfile')]
  await must(engine, CURRENT_DOCKER.buildx, 'build', ...options, ...secrets, '-t', `built:${name}`, context)
  const id = await must(engine, 'docker', 'create', `built:${name}`, 'x')
  const exporting = spawn('docker', ['export', id], {
    env: { ...process.env, ...environment(engine) },
    stdio: ['ignore', 'pipe', 'ignore'],
  })
  const list = await listFiles(exporting.stdout, mountTargets(written))
  await must(engine, 'docker', 'rm', id)
  const [image] = JSON.parse(await must(engine, 'docker', 'image', 'inspect', `built:${name}`)) as [ImageInspect]
  const history = await must(engine, 'docker', 'history', '--no-trunc', '--format', HISTORY, `built:${name}`)
  return [...list, ...listConfig(image), ...listHistory(history)]
}

const names = readdirSync(DOCKERFILES).flatMap(file => /^(.*)\.Dockerfile$/.exec(file)?.[1] ?? [])
for (const name of names)
  test(`${name}.Dockerfile becomes the same image as on dockerd`, async () => {
    const [expected, actual] = await Promise.all([build('dockerd', name), build('shoal', name)])
    assert.deepEqual(
      actual,
      expected.map(line => DIFFERENCES[name]?.[line] ?? line),
    )
  })

test("today's buildx checks a Dockerfile, lists what its targets take, and counts findings", async () => {
  const context = join(peer.folder, 'checked')
  mkdirSync(context)
  const lines = [
    '# VERSION of the base',
    'ARG VERSION=3.21',
    'FROM alpine:$VERSION AS Site',
    'RUN --mount=type=secret,id=key true',
  ]
  writeFileSync(join(context, 'Dockerfile'), lines.join('\n'))
  const buildx = async (...args: readonly string[]): Promise<{ readonly status: number; readonly text: string }> => {
    const argv = ['build', ...args, '--network=none', context]
    const output = await run(CURRENT_DOCKER.buildx, argv, { env: environment('shoal') })
    return { status: output.status, text: `${output.stdout}${output.stderr}` }
  }
  const checked = await buildx('--check')
  assert.equal(checked.status, 1)
  assert.match(checked.text, /1 warning has been found![^]*WARNING: StageNameCasing - https:[^]*>>> FROM alpine/)
  assert.match(
    (await buildx('--call', 'outline')).text,
    /TARGET: +site[^]*VERSION +3\.21 +of the base[^]*SECRET +REQUIRED\nkey/,
  )
  assert.match((await buildx('--call', 'targets')).text, /TARGET +DESCRIPTION\nsite \(default\)/)
  assert.match(
    (await buildx()).text,
    /1 warning found[^]*StageNameCasing: Stage name 'Site' should be lowercase \(line 3\)/,
  )
  writeFileSync(join(context, 'Dockerfile'), ['# check=error=true', ...lines].join('\n'))
  assert.match((await buildx()).text, /lint violation found for rules: StageNameCasing/)
  writeFileSync(join(context, 'Dockerfile'), ['# syntax=example/other:1', ...lines].join('\n'))
  assert.match((await buildx()).text, /the frontend example\/other:1 .* is not supported/)
})
