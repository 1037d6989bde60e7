/** Images of real servers, made from Debian's packages, that stand in for the official ones. Making them needs root. */
import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { sha256Digest, sha256Hex } from '../../../src/system/sha256.ts'
import { unpackDebianPackages } from '../debian-suite.ts'
import { run } from '../lab.ts'
import { IMAGE_CONFIGS, PATH, type ImageConfig, type ImageName } from './image-configs.ts'

const CACHE = join(homedir(), '.cache/shoal/applications')
const SOURCES = join(import.meta.dirname, '../../../../test/support/applications')
const SCRIPT = join(SOURCES, 'make-layer.sh')
const STEP_MS = 300_000
const PACKAGES = `bash dash busybox-static libc-bin netbase gosu postgresql-15 mariadb-server redis-server
  rabbitmq-server nginx php8.2-fpm php8.2-mysql wordpress wordpress-theme-twentytwentythree nodejs node-ws node-sqlite3
  python3-redis python3-rq python3-pika python3-psycopg2 gunicorn`.split(/\s+/)

/** The image as an archive for `docker load`. It is cached until its sources change. */
export async function imageArchive(name: ImageName): Promise<string> {
  const archive = join(CACHE, `${name}-${sourcesKey(name)}.tar`)
  if (existsSync(archive)) return archive
  const packages = join(CACHE, `packages-${keyOf(PACKAGES)}`)
  await unpackDebianPackages(packages, 'bookworm', PACKAGES, { withDependencies: true })
  // Other test files may make it at the same time.
  const work = mkdtempSync(`${archive}-`)
  try {
    renameSync(await makeArchive(name, packages, work), archive)
  } finally {
    rmSync(work, { recursive: true })
  }
  return archive
}

async function makeArchive(name: ImageName, packages: string, work: string): Promise<string> {
  for (const layer of ['base', name]) await succeed('bash', SCRIPT, layer, packages, work)
  const layers = ['base.tar', `${name}.tar`]
  const config = {
    architecture: process.arch === 'x64' ? 'amd64' : process.arch,
    os: 'linux',
    created: new Date().toISOString(),
    config: containerConfig(IMAGE_CONFIGS[name]),
    rootfs: { type: 'layers', diff_ids: layers.map(layer => sha256Digest(readFileSync(join(work, layer)))) },
    history: layers.map(layer => ({ created_by: `ADD ${layer} /` })),
  }
  const tags = [IMAGE_CONFIGS[name].tag, 'latest'].map(tag => `${name}:${tag}`)
  writeFileSync(join(work, 'config.json'), JSON.stringify(config))
  writeFileSync(
    join(work, 'manifest.json'),
    JSON.stringify([{ Config: 'config.json', RepoTags: tags, Layers: layers }]),
  )
  const archive = join(work, 'image.tar')
  await succeed('tar', '-C', work, '-cf', archive, 'manifest.json', 'config.json', ...layers)
  return archive
}

function containerConfig({
  entrypoint,
  command,
  environment,
  volume,
  ports,
  stopSignal,
  workingDir,
}: ImageConfig): object {
  return {
    Entrypoint: entrypoint && [entrypoint],
    Cmd: command,
    Env: Object.entries({ PATH, ...environment }).map(([name, value]) => `${name}=${value}`),
    Volumes: volume && { [volume]: {} },
    ExposedPorts: ports && Object.fromEntries(ports.map(port => [`${port}/tcp`, {}])),
    StopSignal: stopSignal,
    WorkingDir: workingDir,
  }
}

function sourcesKey(name: ImageName): string {
  const files = ['base', name]
    .map(layer => join(SOURCES, 'files', layer))
    .flatMap(folder => readdirSync(folder).map(file => join(folder, file)))
  const texts = [join(SOURCES, 'images.ts'), SCRIPT, ...files].map(path => readFileSync(path, 'utf8'))
  return keyOf([IMAGE_CONFIGS[name], texts])
}

function keyOf(value: unknown): string {
  return sha256Hex(JSON.stringify(value)).slice(0, 12)
}

async function succeed(program: string, ...args: readonly string[]): Promise<void> {
  const { status, stderr } = await run(program, args, { timeoutMs: STEP_MS })
  assert.equal(status, 0, `${program} ${args.join(' ')}: ${stderr}`)
}
