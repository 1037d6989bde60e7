/** Stand-ins for the official base images, made of Debian's and conda-forge's packages. Making them needs root. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { homedir } from 'node:os'
import { join, resolve } from 'node:path'
import { sha256Hex } from '../../../../../src/system/sha256.ts'
import { missingPackages } from '../../../../support/conda-packages.ts'
import { unpackDebianPackages } from '../../../../support/debian-suite.ts'
import { run, type Lab } from '../../../../support/lab.ts'

interface StandIn {
  /** A suite of Debian, conda-forge, or none. */
  readonly source: string
  readonly packages: string
  /** The settings of the official image, as Dockerfile instructions. */
  readonly settings: readonly string[]
}

export const CACHE = join(homedir(), '.cache/shoal/frameworks')
const SOURCES = resolve('test/hosts/long/frameworks/images')
const STEP_MS = 600_000
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin'

const STAND_INS = {
  node: { source: 'conda-forge', packages: 'nodejs=24', settings: ['CMD ["node"]'] },
  python: {
    source: 'conda-forge',
    packages: 'python=3.13 django gunicorn whitenoise psycopg',
    settings: ['CMD ["python3"]', 'ENV LANG=C.UTF-8 PYTHONTZPATH=/usr/share/zoneinfo'],
  },
  ruby: {
    source: 'testing',
    packages: `bash ruby-rails bundler puma ruby-pg ruby-bcrypt ruby-bootsnap ruby-jbuilder ruby-propshaft
      ruby-importmap-rails tzdata`,
    settings: ['CMD ["irb"]', 'ENV LANG=C.UTF-8 BUNDLE_APP_CONFIG=/usr/local/bundle'],
  },
  php: {
    source: 'testing',
    packages: 'apache2 libapache2-mod-php php-cli php-pgsql php-laravel-framework',
    settings: ['CMD ["apache2-foreground"]', 'STOPSIGNAL SIGWINCH', 'EXPOSE 80', 'WORKDIR /var/www/html'],
  },
  composer: { source: 'none', packages: '', settings: ['CMD ["composer"]'] },
  postgres: {
    source: 'trixie',
    packages: 'postgresql-17 gosu',
    settings: [
      'ENTRYPOINT ["docker-entrypoint.sh"]',
      'CMD ["postgres"]',
      'STOPSIGNAL SIGINT',
      'EXPOSE 5432',
      'VOLUME /var/lib/postgresql/data',
      'ENV POSTGRES_INITDB_ARGS=--encoding=UTF8',
      'ENV PGDATA=/var/lib/postgresql/data PATH=/bin:/usr/lib/postgresql/17/bin',
    ],
  },
} as const satisfies Record<string, StandIn>

export type ImageName = keyof typeof STAND_INS

/** Gives the hosts the stand-in for a reference, such as `node:24-slim`. */
export async function importStandIn(lab: Lab, hosts: readonly number[], reference: string): Promise<void> {
  const name = /(\w+):/.exec(reference)?.[1] ?? ''
  assert(Object.hasOwn(STAND_INS, name), `there is no stand-in for ${reference}`)
  const archive = join(await standInFolder(name as ImageName), 'root.tar')
  const changes = [`ENV PATH=${PATH}`, ...STAND_INS[name as ImageName].settings].flatMap(each => ['-c', each])
  await Promise.all(hosts.map(async host => lab.ok(host, 'import', ...changes, archive, reference)))
}

/** @returns a folder with the image's files, unpacked in `root` and packed in `root.tar` */
export async function standInFolder(name: ImageName): Promise<string> {
  const packages = await packagesOf(name)
  const files = readdirSync(join(SOURCES, 'files')).flatMap(file => (file.startsWith(name) ? `files/${file}` : []))
  const texts = ['make-root.sh', ...files].map(file => readFileSync(join(SOURCES, file), 'utf8'))
  return cached(name, [packages, texts], async folder => {
    await succeed('bash', join(SOURCES, 'make-root.sh'), name, packages, join(folder, 'root'))
  })
}

/** @returns the folder that has the image's packages */
export async function packagesOf(name: ImageName): Promise<string> {
  const { source, packages } = STAND_INS[name]
  const [folder, names] = [join(CACHE, `packages-${name}-${keyOf([source, packages])}`), packages.split(/\s+/)]
  if (source === 'conda-forge') assert.equal(await missingPackages(folder, name, names), false)
  else if (source === 'none') mkdirSync(folder, { recursive: true })
  else await unpackDebianPackages(folder, source, names, { withDependencies: true })
  return folder
}

/** @returns a folder that `fill` has filled, now or in an earlier run with the same inputs */
export async function cached(name: string, inputs: unknown, fill: (folder: string) => Promise<void>): Promise<string> {
  const folder = join(CACHE, `${name}-${keyOf(inputs)}`)
  if (existsSync(folder)) return folder
  mkdirSync(CACHE, { recursive: true })
  const work = mkdtempSync(`${folder}-`)
  try {
    await fill(work)
    // Another test file may have filled it meanwhile.
    if (!existsSync(folder)) renameSync(work, folder)
    return folder
  } finally {
    rmSync(work, { recursive: true, force: true })
  }
}

export async function succeed(program: string, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(program, args, { timeoutMs: STEP_MS })
  assert.equal(status, 0, `${program} ${args.join(' ')}\n${stdout}${stderr}`)
  return stdout
}

const keyOf = (value: unknown): string => sha256Hex(JSON.stringify(value)).slice(0, 12)
